package main

// This file is part of both programs. Package fsm has the same path in both commits, so they share only these types.

// record is one item of the gob stream that the exporter writes. One field is set, and records come in the order of the fields.
// The messages of a queue follow it.
type record struct {
	Log     *oldLog
	Cluster *oldCluster
	User    *oldUser
	APIKey  *oldAPIKey
	Queue   *oldQueue
	Message *oldMessage
	Send    *oldSend
	End     bool
}

// oldLog describes the end of the Raft log.
type oldLog struct {
	Term, Entry uint64
	Voters      []string // node IDs
}

type oldCluster struct {
	NowMs       int64
	NextID      uint64
	ReceiptKey  []byte
	SigningKeys []oldSecret
	JoinKeys    []oldSecret
}

type oldSecret struct {
	ID        string
	Secret    []byte
	CreatedMs int64
}

type oldUser struct {
	ID, Version        uint64
	Name, PasswordHash string
	Admin              bool
	CreatedMs          int64
	Logins             []oldLogin
}

type oldLogin struct {
	ID      uint64
	Current oldRotation
	Recent  []oldRotation
}

type oldRotation struct {
	Generation uint64
	RotatedMs  int64
}

type oldAPIKey struct {
	ID, User                         uint64
	UserName, Name, Hint             string
	Hash                             []byte
	CreatedMs, ExpiresMs, LastUsedMs int64
}

type oldQueue struct {
	ID, NextSequence, MaxLength uint64
	Name                        string
	VisibilityTimeoutS          uint32
	CreatedMs                   int64
	Ready, Delayed, Leased      uint64
}

type oldMessage struct {
	Sequence                        uint64
	Content                         []byte // both commits encode it in the same way
	SentMs, FirstReceiveMs, UntilMs int64  // UntilMs is 0 for a ready message
	Deliveries, Attempts            uint32
	Leased                          bool
}

// oldSend is the stored result of a send with an idempotency key.
type oldSend struct {
	User, Queue       uint64
	Name, RequestHash []byte
	BornMs            int64
	First             uint64 // sequence
	Stored            uint32
	QueueFull         bool // for the messages after the stored ones
}
