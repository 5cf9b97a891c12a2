package bench

import (
	"bytes"
	"testing"

	"github.com/minio/minlz"
)

func TestBodiesDoNotCompress(t *testing.T) {
	const size, bodies = 200, 500
	f := newFiller(size)
	var all bytes.Buffer
	for range bodies {
		all.WriteString(f.next())
	}
	block, err := minlz.Encode(nil, all.Bytes(), minlz.LevelFastest)
	if err != nil || all.Len() != size*bodies || len(block) < all.Len()*9/10 {
		t.Errorf("%d bodies have %d bytes, and %d after compression: %v", bodies, all.Len(), len(block), err)
	}
}
