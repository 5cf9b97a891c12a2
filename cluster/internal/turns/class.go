package turns

import (
	"hash/maphash"

	"google.golang.org/protobuf/encoding/protowire"
)

// Kind says which limit of a queue a command counts for. Sends have their own limit, so that no
// flood of sends can push out a lease renewal or an acknowledgement.
type Kind uint8

// The kinds of commands. Signals count as sends.
const (
	Send Kind = iota
	Other
)

// Class is what a queue must know about a command.
type Class struct {
	// Caller identifies the user, API key or subject within this process. The cluster itself is 0.
	Caller uint64
	Kind   Kind
}

// The numbers of the fields that ClassOf reads.
const (
	commandPrincipal                                 protowire.Number = 1
	commandSend, commandMergedSends, commandSignal   protowire.Number = 40, 45, 47
	principalUser, principalAPIKey, principalSubject protowire.Number = 1, 5, 7
)

var seed = maphash.MakeSeed()

// ClassOf returns the class of an encoded fsmpb.Command, without decoding the command.
func ClassOf(command []byte) Class {
	class := Class{Kind: Other}
	eachField(command, func(number protowire.Number, value []byte) {
		switch number {
		case commandPrincipal:
			principal, _ := protowire.ConsumeBytes(value)
			class.Caller = callerOf(principal)
		case commandSend, commandMergedSends, commandSignal:
			class.Kind = Send
		}
	})
	return class
}

// callerOf ignores the fields of the token, so that all logins of a user are one caller.
func callerOf(principal []byte) (caller uint64) {
	eachField(principal, func(number protowire.Number, value []byte) {
		switch number {
		case principalUser, principalAPIKey, principalSubject:
			caller ^= maphash.Bytes(seed, value)
		}
	})
	return caller
}

// eachField visits the encoded values of a message. It stops at damaged bytes.
func eachField(message []byte, visit func(protowire.Number, []byte)) {
	for len(message) > 0 {
		number, _, size := protowire.ConsumeField(message)
		if size < 0 {
			return
		}
		visit(number, message[protowire.SizeTag(number):size])
		message = message[size:]
	}
}
