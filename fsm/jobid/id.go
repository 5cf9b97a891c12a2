package jobid

import (
	"encoding/binary"
	"encoding/hex"
	"strconv"
	"strings"
)

// maxMessageIDBytes is the length of a UUID.
const maxMessageIDBytes = 36

// Format returns the ID of a message, which is its number in the format of a UUID.
func Format(number uint64) string {
	return string(Append(make([]byte, 0, maxMessageIDBytes), number))
}

// Append appends the ID of a message.
func Append(text []byte, number uint64) []byte {
	queue, number := PartsOfID(number)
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

// Parse returns the number in the ID of a message. Leading zeros and hyphens may be missing.
func Parse(id string) (number uint64, ok bool) {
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
	if err != nil || queue > maxMigratedID || number > MaxMigratedSeq {
		return 0, false
	}
	return MigratedNumber(queue, number), true
}
