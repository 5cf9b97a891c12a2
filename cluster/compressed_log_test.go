package cluster

import (
	"math/rand/v2"
)

// incompressible returns a body that takes its full size in the log.
func incompressible(size int) string {
	body := make([]byte, size)
	for i := range body {
		body[i] = byte('!' + rand.IntN(90))
	}
	return string(body)
}
