package httpd

import (
	"cmp"
	"time"

	"github.com/fastqueue/fastqueue/fsm/memory"
)

// Limits are those of connections and requests. docs/limits.md describes them.
type Limits struct {
	ReadHeader    time.Duration // for the header of a request
	Read          time.Duration // for the whole request
	Write         time.Duration // for a response without a time limit of its own
	Idle          time.Duration // between two requests
	StreamSilence time.Duration // between two frames of a client
	StreamLife    time.Duration // a stream moves after one to two times this
	HeaderBytes   int           // per request; a larger header gets status 431
	Connections   int           // if all are in use, a new one closes the one that has waited longest for its client
	OpenFiles     int           // limit of the process, which can lower Connections; 0: no limit
	Response      time.Duration // to write a response, plus a tenth of it for each MiB
	Download      time.Duration // for each 16 MiB of a backup
	BodyBytes     int64         // for all request bodies over wire.FreeBodyBytes together
	ResponseBytes int64         // for all responses together that are being written
	Memory        memory.Limit  // of the process, which lowers Connections, BodyBytes and ResponseBytes; 0: no limit
}

// ownFiles is how many open files the state, the log and the connections between nodes need.
const ownFiles = 1_000

func (l Limits) orDefaults() Limits {
	all := Limits{
		ReadHeader:    cmp.Or(l.ReadHeader, 10*time.Second),
		Read:          cmp.Or(l.Read, 30*time.Second),
		Write:         cmp.Or(l.Write, 90*time.Second),
		Idle:          cmp.Or(l.Idle, 120*time.Second),
		StreamSilence: cmp.Or(l.StreamSilence, 50*time.Second),
		StreamLife:    cmp.Or(l.StreamLife, 10*time.Minute),
		HeaderBytes:   cmp.Or(l.HeaderBytes, 32<<10),
		Connections:   cmp.Or(l.Connections, 20_000),
		Response:      cmp.Or(l.Response, 10*time.Second),
		Download:      cmp.Or(l.Download, 16*time.Second),
		BodyBytes:     cmp.Or(l.BodyBytes, 256<<20),
		ResponseBytes: cmp.Or(l.ResponseBytes, 256<<20),
		Memory:        l.Memory,
	}
	all.Connections = l.Memory.Share(all.Connections)
	all.BodyBytes = int64(l.Memory.Share(int(all.BodyBytes)))
	all.ResponseBytes = int64(l.Memory.Share(int(all.ResponseBytes)))
	if l.OpenFiles > 0 {
		all.Connections = min(all.Connections, max(l.OpenFiles-ownFiles, l.OpenFiles/4))
	}
	return all
}
