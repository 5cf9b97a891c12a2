package transport

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"
)

// The preamble, first bytes of every connection inside TLS; numbers are big-endian:
//
//	magic "FQCP" | version 1 | service 1 | group 4 | cluster id | sender id | receiver id    (each: length 1, bytes)
//
// and its answer:
//
//	magic "FQCA" | code 1 | text (length 1, bytes) | after answerCopy, the Standing of the other process if it is known
//
// Nothing of the service is sent before the answer has come, nor read before the preamble was accepted.
const (
	preambleMagic   = "FQCP"
	answerMagic     = "FQCA"
	protocolVersion = 1
	maxText         = 255
)

// service is the purpose of a connection.
type service uint8

const (
	serviceRaft     service = 1
	serviceRPC      service = 2
	serviceJoin     service = 3
	serviceAppend   service = 4
	serviceDismiss  service = 5 // between two processes with the same key, see Dismiss
	serviceStanding service = 6 // a member asks for the Standing of a process
)

func (s service) String() string {
	switch s {
	case serviceRaft:
		return "raft"
	case serviceRPC:
		return "rpc"
	case serviceJoin:
		return "join"
	case serviceAppend:
		return "append"
	case serviceDismiss:
		return "dismiss"
	case serviceStanding:
		return "standing"
	default:
		return fmt.Sprintf("service %d", uint8(s))
	}
}

// preamble identifies both ends of a connection. Joining nodes leave the names empty.
type preamble struct {
	service  service
	group    uint32 // always 0
	cluster  string
	sender   string
	receiver string
}

// errNotPreamble means that the other side is not FastQueue. It gets no response.
var errNotPreamble = errors.New("not a FastQueue connection")

// encode returns the encoded preamble. Names have at most 255 bytes.
func (p preamble) encode() ([]byte, error) {
	b := append([]byte(preambleMagic), protocolVersion, byte(p.service))
	b = binary.BigEndian.AppendUint32(b, p.group)
	for _, name := range []string{p.cluster, p.sender, p.receiver} {
		if len(name) > maxText {
			return nil, fmt.Errorf("encode preamble: the name %.40q... is longer than %d bytes", name, maxText)
		}
		b = append(b, byte(len(name)))
		b = append(b, name...)
	}
	return b, nil
}

// readPreamble reads one preamble and nothing after it. The error is a *rejection if the other side
// uses another protocol version.
func readPreamble(r io.Reader) (preamble, error) {
	var head [len(preambleMagic) + 1]byte
	if _, err := io.ReadFull(r, head[:]); err != nil {
		return preamble{}, fmt.Errorf("read preamble: %w", err)
	}
	if string(head[:len(preambleMagic)]) != preambleMagic {
		return preamble{}, errNotPreamble
	}
	if v := head[len(preambleMagic)]; v != protocolVersion {
		return preamble{}, reject("protocol version %d is not supported, only %d: run the same release on both nodes", v, protocolVersion)
	}
	var fixed [5]byte
	if _, err := io.ReadFull(r, fixed[:]); err != nil {
		return preamble{}, fmt.Errorf("read preamble: %w", err)
	}
	p := preamble{service: service(fixed[0]), group: binary.BigEndian.Uint32(fixed[1:])}
	for _, name := range []*string{&p.cluster, &p.sender, &p.receiver} {
		text, err := readText(r)
		if err != nil {
			return preamble{}, fmt.Errorf("read preamble: %w", err)
		}
		*name = text
	}
	return p, nil
}

func readText(r io.Reader) (string, error) {
	var b [maxText]byte
	if _, err := io.ReadFull(r, b[:1]); err != nil {
		return "", err
	}
	n := int(b[0])
	if _, err := io.ReadFull(r, b[:n]); err != nil {
		return "", err
	}
	return string(b[:n]), nil
}

const (
	answerOK       = 0
	answerRejected = 1
	answerRemoved  = 2
	answerCopy     = 3
)

// ErrRemoved means that the leader does not know a node as a member.
var ErrRemoved = errors.New("this node was removed from the cluster")

// rejection is an answer other than OK.
type rejection struct {
	code     byte
	text     string
	standing *Standing // the last log entry of the process that a member prefers
}

func (r *rejection) Error() string { return r.text }

// Is implements the interface of errors.Is.
func (r *rejection) Is(target error) bool { return target == ErrRemoved && r.code == answerRemoved }

func reject(format string, args ...any) *rejection {
	return &rejection{code: answerRejected, text: fmt.Sprintf(format, args...)}
}

// writeAnswer accepts the connection if r is nil.
func writeAnswer(w io.Writer, r *rejection) error {
	code, text := byte(answerOK), ""
	if r != nil {
		code, text = r.code, r.text[:min(len(r.text), maxText)]
	}
	b := append([]byte(answerMagic), code, byte(len(text)))
	if _, err := w.Write(append(b, text...)); err != nil {
		return fmt.Errorf("answer preamble: %w", err)
	}
	if r != nil && r.standing != nil {
		tellStanding(w, *r.standing)
	}
	return nil
}

// readAnswer returns nil if the connection was accepted, or a *rejection.
func readAnswer(r io.Reader) error {
	var head [len(answerMagic) + 1]byte
	if _, err := io.ReadFull(r, head[:]); err != nil {
		return fmt.Errorf("read answer: %w", err)
	}
	if string(head[:len(answerMagic)]) != answerMagic {
		return errNotPreamble
	}
	text, err := readText(r)
	if err != nil {
		return fmt.Errorf("read answer: %w", err)
	}
	switch code := head[len(answerMagic)]; code {
	case answerOK:
		return nil
	case answerCopy:
		return &rejection{code: code, text: text, standing: readStanding(r)}
	default:
		return &rejection{code: code, text: text}
	}
}
