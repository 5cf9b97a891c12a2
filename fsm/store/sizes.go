package store

import "cmp"

// Sizes decide how the store keeps records, but never what a read returns. Tests lower them. 0 is the default.
type Sizes struct {
	MinPacked    int // see minPacked
	PackedBytes  int // at most maxPackedBytes
	InlineBytes  int // see maxInlineBytes
	BufferBytes  int // see maxBufferBytes
	OverlayPages int // see maxOverlayPages
}

func (s Sizes) withDefaults() Sizes {
	return Sizes{
		MinPacked:    cmp.Or(s.MinPacked, minPacked),
		PackedBytes:  cmp.Or(s.PackedBytes, maxPackedBytes),
		InlineBytes:  cmp.Or(s.InlineBytes, maxInlineBytes),
		BufferBytes:  cmp.Or(s.BufferBytes, maxBufferBytes),
		OverlayPages: cmp.Or(s.OverlayPages, maxOverlayPages),
	}
}
