package load

import (
	"fmt"
	"net/http"
	"time"

	"github.com/fastqueue/fastqueue/client"
)

// Options configure a Load.
type Options struct {
	Seed uint64
	// The numbers of workers. Plain workers send, or receive and delete. Mixed workers use all
	// message requests. Handoffs send through one node and receive through another. Registers work
	// with users and queues. Crowds make many calls at the same time, and need Mixed workers. Keys
	// create API keys and revoke them while they are in use. Jobs send and cancel unique jobs. Limits
	// pause and limit queues that others use.
	Plain, Mixed, Handoffs, Registers, Crowds, Keys, Jobs, Limits int
	// Streams lets more than half of the workers use streams.
	Streams bool
	// Subscribers is the number of workers that get pushed jobs. They need Streams and Mixed workers.
	Subscribers int
	// Results is the number of workers with kept jobs, and Sets that of workers with sets. Without Streams, there are none.
	Results, Sets int
	// Handlers is the number of workers that run client.Work. Without Streams, there are none.
	Handlers int
	// Named is the number of workers that find jobs by their keys, Replacers that of workers that replace jobs, and
	// Rates that of workers with a rate for each group.
	Named, Replacers, Rates int
	// Steps is the number of workers that run jobs with steps, and of those that send them.
	// With any, a fixed number of other workers send, run and retry orders, sagas, purchases, inboxes and builds,
	// and use labels and customer schedules.
	Steps int
	// Topics is the number of workers that send to a topic, of those whose queues subscribe to it, and of those that
	// keep a temporary queue.
	Topics int
	// Backlogs is the number of workers that keep many messages waiting. They need Mixed workers.
	Backlogs int
	// Scenarios is the number of workers for each fixed sequence of requests.
	Scenarios int
	// Schedules is the number of schedules, which send a message each minute.
	Schedules int
	// Users is the number of users, including the admin.
	Users int
	// Short saves a minute at the end, and so does not check that the queues abandoned during faults are deleted.
	Short bool
	// Interval lets all workers start their next requests together, which needs less CPU time. 0
	// means no pause.
	Interval time.Duration
	// Clients creates the client of a worker, which must use base. By default, a client knows all
	// nodes.
	Clients func(worker int, base http.RoundTripper) (*client.Client, error)
	// Logf receives notable events. It may be nil.
	Logf func(format string, args ...any)
}

// Everything returns the default load, which uses the cluster in all ways.
func Everything() Options {
	return Options{
		Mixed: 48, Handoffs: 24, Registers: 3, Crowds: 6, Keys: 2, Jobs: 2, Limits: 1, Scenarios: 1, Schedules: 20, Users: 4, Streams: true, Subscribers: 7,
		Backlogs: 1, Handlers: 8, Named: 6, Replacers: 5, Rates: 3, Steps: 3,
		Results: 5, Sets: 5, Topics: 5, // one for each value of protocolOf
	}
}

// OnlyHandoffs returns a load without expiring leases and delays, so the leader can respond to
// empty receives without a log entry.
func OnlyHandoffs() Options { return Options{Handoffs: 64, Users: 2, Streams: true} }

// MostlyRegisters returns a load that mainly works with users and queues.
func MostlyRegisters() Options {
	return Options{Mixed: 40, Handoffs: 8, Registers: 10, Users: 4, Streams: true}
}

// Named returns the load "handoffs" or "registers", or the default load for an empty name.
func Named(name string) (Options, error) {
	switch name {
	case "":
		return Everything(), nil
	case "handoffs":
		return OnlyHandoffs(), nil
	case "registers":
		return MostlyRegisters(), nil
	}
	return Options{}, fmt.Errorf("unknown load %q", name)
}
