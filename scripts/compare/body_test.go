package main

import (
	"encoding/json"
	"strings"
	"testing"
)

func TestBodiesAreJSONOfTheirSize(t *testing.T) {
	for size := range bodyPools {
		seen := map[string]bool{}
		for i := range 100 {
			body := string(stampedBody(i, size))
			if quotes := strings.Count(body, `"`); len(body) != size || !json.Valid([]byte(body)) || quotes < size/12 {
				t.Fatalf("a body for %d bytes has %d, with %d quotes: %s", size, len(body), quotes, body)
			}
			seen[randomText(size)] = true
		}
		if len(seen) < 50 {
			t.Errorf("100 bodies of %d bytes are only %d different ones", size, len(seen))
		}
	}
}
