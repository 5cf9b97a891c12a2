package main

import (
	"fmt"
	"math/rand/v2"
	"strconv"
	"strings"
	"sync"
)

// Sizes of message bodies in bytes.
const (
	smallBody  = 256
	mediumBody = 2 << 10
	largeBody  = 16 << 10
)

// Bodies are JSON objects like the arguments of real jobs. About one byte in seven is a quote, which
// costs a system that escapes them. Each call picks a random body of a pool, because equal bodies
// would favor systems that compress their files.
const poolBytes = 4 << 20

// bodyPool has the same bodies in both forms, so that no client has to convert them.
type bodyPool struct {
	text []string
	data [][]byte
}

var bodyPools = map[int]func() bodyPool{smallBody: lazyPool(smallBody), mediumBody: lazyPool(mediumBody), largeBody: lazyPool(largeBody)}

func lazyPool(size int) func() bodyPool {
	return sync.OnceValue(func() (p bodyPool) {
		for range poolBytes / size {
			body := orderJSON(size)
			p.text, p.data = append(p.text, string(body)), append(p.data, body)
		}
		return p
	})
}

// randomText returns a body with one of the sizes above.
func randomText(size int) string {
	all := bodyPools[size]().text
	return all[rand.N(len(all))]
}

// randomData is randomText for clients that take bytes. Do not change the result.
func randomData(size int) []byte {
	all := bodyPools[size]().data
	return all[rand.N(len(all))]
}

var words = strings.Fields(`blue steel garden lamp linen shirt oak shelf copper kettle wool blanket travel mug
	paper desk winter boots glass bowl ring twice deliver behind gate after five call first thank you`)

func word() string { return words[rand.N(len(words))] }

// bodyStart is how each body begins. The digits of its stamp follow.
const bodyStart = `{"order":"`

// orderJSON returns an order with as many lines as fit, and a note that fills the rest.
func orderJSON(size int) []byte {
	const noteStart, end = `],"note":"`, `"}`
	b := fmt.Appendf(nil, `%s%0*d","customer":"cus_%012x","placed_at":"2026-11-%02dT%02d:%02d:%02dZ","lines":[`,
		bodyStart, len(stamp{}), rand.N(int64(1e10)), rand.N(int64(1)<<48), 1+rand.N(30), rand.N(24), rand.N(60), rand.N(60))
	for separator := ""; ; separator = "," {
		line := fmt.Sprintf(`%s{"sku":"%016x","title":"%s %s %s","quantity":%d,"cents":%d}`,
			separator, rand.Uint64(), word(), word(), word(), 1+rand.N(9), rand.N(50_000))
		if len(b)+len(line)+len(noteStart)+len(end) > size {
			break
		}
		b = append(b, line...)
	}
	for b = append(b, noteStart...); len(b) < size; {
		b = append(append(b, word()...), ' ')
	}
	return append(b[:size-len(end)], end...)
}

func tenBodies(size int) [][]byte {
	bodies := make([][]byte, ten)
	for i := range bodies {
		bodies[i] = randomData(size)
	}
	return bodies
}

// stamp is the order number in a body. A paced load writes the number of the message there.
type stamp [10]byte

// stampedBody returns a random body with this number as its stamp.
func stampedBody(number, size int) []byte {
	body := fmt.Appendf(make([]byte, 0, size), "%s%0*d", bodyStart, len(stamp{}), number)
	return append(body, randomData(size)[len(body):]...)
}

func stampOf[T string | []byte](body T) (s stamp) {
	copy(s[:], body[min(len(body), len(bodyStart)):])
	return s
}

func (s stamp) number() (int, error) { return strconv.Atoi(string(s[:])) }
