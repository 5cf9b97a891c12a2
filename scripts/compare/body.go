package main

import (
	"encoding/base64"
	"math/rand/v2"
)

// Sizes of message bodies in bytes.
const (
	smallBody = 256
	largeBody = 16 << 10
)

// Bodies are parts of a random text, because equal bodies would favor systems that compress their
// files. The text needs no escaping in JSON.
var (
	bodyText = randomText(1 << 20)
	bodyData = []byte(bodyText)
)

func randomText(n int) string {
	random := make([]byte, n)
	for i := range random {
		random[i] = byte(rand.Uint32())
	}
	return base64.RawURLEncoding.EncodeToString(random)
}

// randomBody returns a random part of bodyText or bodyData, without a copy.
func randomBody[T string | []byte](of T, size int) T {
	start := rand.N(len(of) - size)
	return of[start : start+size]
}
