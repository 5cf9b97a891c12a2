package jobid

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"encoding/binary"
	"hash"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
)

const (
	receiptFields = 8 + 8 + 4 // queue, number, delivery
	receiptMAC    = 8
)

// ReceiptHandleBytes is the length of a receipt handle.
const ReceiptHandleBytes = ((receiptFields+receiptMAC)*8 + 5) / 6

// Receipts encodes and decodes receipt handles. A handle contains a receipt and 64 bits of
// HMAC-SHA256 with the receipt key of the cluster, so that clients cannot forge one. Only one
// goroutine may use it at a time.
type Receipts struct {
	mac  hash.Hash
	used bool

	receipt [receiptFields + receiptMAC]byte
	digest  [sha256.Size]byte
}

// NewReceipts returns an encoder and decoder for a receipt key.
func NewReceipts(key []byte) *Receipts { return &Receipts{mac: hmac.New(sha256.New, key)} }

// Encode returns the receipt handle of r.
func (c *Receipts) Encode(r *fsmpb.Receipt) string {
	return string(c.Append(make([]byte, 0, ReceiptHandleBytes), r))
}

// Append appends the receipt handle of r.
func (c *Receipts) Append(handle []byte, r *fsmpb.Receipt) []byte {
	b := c.receipt[:]
	binary.BigEndian.PutUint64(b[0:], r.GetQueue())
	binary.BigEndian.PutUint64(b[8:], r.GetNumber())
	binary.BigEndian.PutUint32(b[16:], r.GetDelivery())
	copy(b[receiptFields:], c.sum(b[:receiptFields]))
	return base64.RawURLEncoding.AppendEncode(handle, b)
}

var strictBase64 = base64.RawURLEncoding.Strict()

// Decode reads a receipt handle. It returns false if this cluster did not create it.
func (c *Receipts) Decode(handle string) (*fsmpb.Receipt, bool) {
	if len(handle) != ReceiptHandleBytes {
		return nil, false
	}
	b, err := strictBase64.AppendDecode(c.receipt[:0], []byte(handle))
	// The decoder ignores line breaks, so check the length of its result, too.
	if err != nil || len(b) != receiptFields+receiptMAC || !hmac.Equal(b[receiptFields:], c.sum(b[:receiptFields])) {
		return nil, false
	}
	return &fsmpb.Receipt{
		Queue:    binary.BigEndian.Uint64(b[0:]),
		Number:   binary.BigEndian.Uint64(b[8:]),
		Delivery: binary.BigEndian.Uint32(b[16:]),
	}, true
}

func (c *Receipts) sum(fields []byte) []byte {
	if c.used { // a new HMAC needs no Reset, which is expensive the first time
		c.mac.Reset()
	}
	c.used = true
	c.mac.Write(fields)
	return c.mac.Sum(c.digest[:0])[:receiptMAC]
}

// IsID reports whether a receipt is only the ID of a message. An invalid receipt handle is not.
func IsID(r *fsmpb.Receipt) bool {
	return r.GetQueue() == 0 && r.GetNumber() != 0 && r.GetDelivery() == 0
}

// IsKey reports whether a receipt is only the deduplication key of a message.
func IsKey(r *fsmpb.Receipt) bool {
	return r.GetKey() != "" && r.GetQueue() == 0 && r.GetNumber() == 0 && r.GetDelivery() == 0
}

// VerbToReturn returns the right that a caller needs to return a message. Consumers name it by receipt,
// and operators by ID or key.
func VerbToReturn(r *fsmpb.Receipt) fsmpb.Verb {
	if IsID(r) || IsKey(r) {
		return fsmpb.Verb_MANAGE
	}
	return fsmpb.Verb_RECEIVE
}
