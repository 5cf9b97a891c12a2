package fsm

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"encoding/binary"
	"encoding/hex"
	"hash"
	"iter"
	"strconv"
	"strings"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
)

const (
	receiptFields = 8 + 8 + 4 // queue, number, delivery
	receiptMAC    = 8
)

// ReceiptHandleBytes is the length of a receipt handle.
const ReceiptHandleBytes = ((receiptFields+receiptMAC)*8 + 5) / 6

// maxMessageIDBytes is the length of a UUID.
const maxMessageIDBytes = 36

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

// MessageID returns the ID of a message, which is its number in the format of a UUID.
func MessageID(number uint64) string {
	return string(AppendMessageID(make([]byte, 0, maxMessageIDBytes), number))
}

// AppendMessageID appends the ID of a message.
func AppendMessageID(text []byte, number uint64) []byte {
	queue, number := partsOfID(number)
	b := binary.BigEndian.AppendUint64(make([]byte, 0, 8), number)
	text = append(text, "00000000-0000-0000-0000-000000000000"...)
	id := text[len(text)-maxMessageIDBytes:]
	if queue != 0 {
		q := binary.BigEndian.AppendUint32(nil, uint32(queue))
		hex.Encode(id[9:], q[:2])
		hex.Encode(id[14:], q[2:])
	}
	hex.Encode(id[19:], b[:2])
	hex.Encode(id[24:], b[2:])
	return text
}

// Undelivered returns the command for messages whose response did not reach the client. They are ready again, and the receive
// does not count as an attempt. Messages of a receive with an attempt ID stay leased for its retry.
func Undelivered(r *fsmpb.ReceiveResult) *fsmpb.Command {
	c := &fsmpb.ReturnMessage{}
	for _, d := range r.GetDeliveries() {
		if r.Repeatable {
			break
		}
		c.Returns = append(c.Returns, &fsmpb.MessageReturn{
			Receipt: &fsmpb.Receipt{Queue: r.Queue, Number: d.Number, Delivery: d.Delivery},
		})
	}
	return &fsmpb.Command{Op: &fsmpb.Command_ReturnMessage{ReturnMessage: c}}
}

// ParseMessageID returns the number in the ID of a message. Leading zeros and hyphens may be missing.
func ParseMessageID(id string) (number uint64, ok bool) {
	if len(id) > maxMessageIDBytes {
		return 0, false
	}
	digits := strings.TrimLeft(strings.ReplaceAll(id, "-", ""), "0")
	half := max(0, len(digits)-16)
	number, err := strconv.ParseUint(digits[half:], 16, 64)
	if err != nil || half == 0 {
		return number, err == nil
	}
	queue, err := strconv.ParseUint(digits[:half], 16, 64) // of a migrated message
	if err != nil || queue > maxMigratedID || number > maxMigratedSeq {
		return 0, false
	}
	return migratedNumber(queue, number), true
}

// SentMessage is the result for one message of a send.
type SentMessage struct {
	Number    uint64 // of the message, or of an earlier one with the same key
	Duplicate bool   // there is an earlier one
	Error     *fsmpb.Error
}

// SentMessages returns the result for each message of a send.
func SentMessages(sent *fsmpb.SendResult, count int) iter.Seq2[int, SentMessage] {
	return func(yield func(int, SentMessage) bool) {
		others, plain := sent.GetExceptions(), 0
		for i := range count {
			one := SentMessage{Number: sent.GetFirst() + uint64(plain)}
			switch {
			case len(others) > 0 && int(others[0].GetIndex()) == i:
				one = SentMessage{Number: others[0].GetDuplicate(), Duplicate: others[0].GetDuplicate() != 0, Error: others[0].GetError()}
				others = others[1:]
			case plain >= int(sent.GetStored()):
				one = SentMessage{Error: sent.GetError()}
			case len(sent.Numbers) > plain:
				one.Number = sent.Numbers[plain]
				plain++
			default:
				plain++
			}
			if !yield(i, one) {
				return
			}
		}
	}
}
