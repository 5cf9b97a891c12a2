// Package codec has the encodings that all records share: protobuf messages (protobuf.go), and the
// texts, numbers and bits of the records that are written by hand (binary.go).
package codec
