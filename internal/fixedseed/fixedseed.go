// Package fixedseed makes property tests draw the same cases in each run, so that a commit always
// gives the same result. Each package that uses rapid imports it in one test file.
//
// RAPID_SEED or -rapid.seed selects other cases, and the seed 0 draws new ones.
package fixedseed

import (
	"flag"
	"os"

	_ "pgregory.net/rapid" // defines the flag
)

func init() {
	if _, given := os.LookupEnv("RAPID_SEED"); given {
		return
	}
	if err := flag.Set("rapid.seed", "1"); err != nil {
		panic(err)
	}
}
