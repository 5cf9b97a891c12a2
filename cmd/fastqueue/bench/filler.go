package bench

import "math/rand/v2"

// fillerBytes is so large that the bodies in one command or block of a node rarely overlap.
const fillerBytes = 8 << 20

// filler provides the text that follows the label in a body. Nodes compress what they store, so
// repeated text would make a cluster look faster than it is.
type filler struct {
	letters string
	size    int
}

func newFiller(size int) filler {
	const alphabet = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ"
	letters := make([]byte, fillerBytes+size)
	for i := range letters {
		letters[i] = alphabet[rand.N(len(alphabet))]
	}
	return filler{string(letters), size}
}

// next returns the text for one body. It is safe for concurrent use.
func (f filler) next() string { return f.letters[rand.N(fillerBytes):][:f.size] }
