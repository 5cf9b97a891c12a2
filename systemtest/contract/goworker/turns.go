package main

import (
	"log"
	"time"
	_ "unsafe" // for go:linkname
)

//go:linkname leastPatience github.com/fastqueue/fastqueue/client/internal/worker.leastPatience
var leastPatience time.Duration

//go:linkname firstPatience github.com/fastqueue/fastqueue/client/internal/worker.firstPatience
var firstPatience time.Duration

//go:linkname mostPatience github.com/fastqueue/fastqueue/client/internal/worker.mostPatience
var mostPatience time.Duration

// lengthenTurns implements the option long-turns, for which the client has no public setting.
func lengthenTurns() {
	for _, patience := range []*time.Duration{&leastPatience, &firstPatience, &mostPatience} {
		if *patience == 0 {
			log.Fatal("client/internal/worker/pool.go lacks a variable that turns.go names")
		}
		*patience *= 40
	}
}
