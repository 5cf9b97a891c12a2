// Package input reads what users type and save: durations, times, sizes, switches, whole numbers,
// text files, YAML, secrets and PEM files. Flags, variables, the configuration file and the console all
// use it, so a value means the same everywhere.
//
// It accepts the usual spellings of a value, and rejects those that have two meanings. An error
// says how to write the value. The caller adds the name of the flag, field or file, and checks the
// range. Errors never contain a secret.
//
// The package has no state, and reads neither the clock nor the environment.
package input
