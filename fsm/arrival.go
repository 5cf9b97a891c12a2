package fsm

import (
	"iter"

	"google.golang.org/protobuf/encoding/protowire"
)

// Numbers of the fields that Arrivals reads. A test compares its result with decoded commands.
const (
	commandSend, commandMergedSends protowire.Number = 40, 45
	commandSignal, signalQueue      protowire.Number = 47, 1
	sendQueue, sendMessages         protowire.Number = 1, 2
	mergedParts                     protowire.Number = 2
	partOperations, partQueue       protowire.Number = 3, 4
	operationQueue                  protowire.Number = 10
)

// Arrivals returns how many messages an encoded command sends to each queue, or nil if it is no send. It does not decode the messages.
// A signal counts as a message, because it usually wakes a job.
func Arrivals(command []byte) map[string]int64 {
	var counts map[string]int64
	for number, b := range nested(command) {
		switch number {
		case commandSend:
			counts = map[string]int64{}
			queue := textOf(b, sendQueue)
			for number := range nested(b) {
				if number == sendMessages {
					counts[queue]++
				}
			}
		case commandSignal:
			counts = map[string]int64{textOf(b, signalQueue): 1}
		case commandMergedSends:
			counts = map[string]int64{}
			for number, part := range nested(b) {
				if number == mergedParts {
					countOperations(counts, part)
				}
			}
		}
	}
	return counts
}

func countOperations(counts map[string]int64, part []byte) {
	var own int64
	for number, operation := range nested(part) {
		if number != partOperations {
			continue
		}
		if queue := textOf(operation, operationQueue); queue != "" {
			counts[queue]++
		} else {
			own++
		}
	}
	if own > 0 {
		counts[textOf(part, partQueue)] += own
	}
}

// textOf returns a string field of an encoded message.
func textOf(message []byte, field protowire.Number) string {
	for number, b := range nested(message) {
		if number == field {
			return string(b)
		}
	}
	return ""
}

// nested returns the strings and messages in an encoded message. It stops at damaged bytes.
func nested(b []byte) iter.Seq2[protowire.Number, []byte] {
	return func(yield func(protowire.Number, []byte) bool) {
		for len(b) > 0 {
			number, kind, n := protowire.ConsumeTag(b)
			if n < 0 {
				return
			}
			size := protowire.ConsumeFieldValue(number, kind, b[n:])
			if size < 0 {
				return
			}
			if kind == protowire.BytesType {
				if value, _ := protowire.ConsumeBytes(b[n:]); !yield(number, value) {
					return
				}
			}
			b = b[n+size:]
		}
	}
}
