// Package cli has what the commands of fastqueue share: flags, variables and the configuration file, help,
// exit codes, output, stop signals, and the connection to a cluster with its credentials and stored logins.
//
// It imports no package with commands. Only this package ends the process (Exit).
package cli
