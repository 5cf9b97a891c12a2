package fsm

import (
	"cmp"
	"maps"
	"slices"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/setting"
)

// unlimited is the greatest max_length.
var unlimited = uint64(setting.Named("max_length").Max)

// driver applies commands to a state machine on the real disk. Each entry is a millisecond later than the one before.
type driver struct {
	tb    testing.TB
	fsm   *FSM
	index uint64
	now   int64
}

// newDriver creates a state with the user admin and no queues.
func newDriver(tb testing.TB, dir string) *driver {
	tb.Helper()
	d := &driver{tb: tb, now: time.Hour.Milliseconds()}
	d.open(dir)
	d.apply(&fsmpb.Command{Op: &fsmpb.Command_InitCluster{InitCluster: &fsmpb.InitCluster{
		Cluster: &fsmpb.Cluster{Level: MaxLevel}, Keys: &fsmpb.Keys{SigningKeys: []*fsmpb.SigningKey{{}}}, AdminName: "admin", Member: &fsmpb.Member{Id: "n"},
	}}})
	return d
}

func (d *driver) open(dir string) {
	d.tb.Helper()
	var err error
	if d.fsm, err = Open(dir, Options{Fatal: func(err error) { d.tb.Fatal(err) }}); err != nil {
		d.tb.Fatal(err)
	}
}

func (d *driver) close() {
	if err := d.fsm.Close(); err != nil {
		d.tb.Error(err)
	}
}

// apply applies commands of the admin as one entry.
func (d *driver) apply(commands ...*fsmpb.Command) []*fsmpb.Result {
	return d.applyAs([]*fsmpb.Principal{{User: 1, Version: 1}}, commands...)
}

// applyAs applies commands of these users, in turn, as one entry.
func (d *driver) applyAs(senders []*fsmpb.Principal, commands ...*fsmpb.Command) []*fsmpb.Result {
	d.now++
	e := &fsmpb.Entry{NowMs: d.now}
	for i, c := range commands {
		c.Principal = senders[i%len(senders)]
		e.Commands = append(e.Commands, encode(c))
	}
	return d.applyEntry(encode(e))
}

func (d *driver) applyEntry(entry []byte) []*fsmpb.Result {
	d.index++
	return d.fsm.Apply(&raft.Log{Index: d.index, Term: 1, Type: raft.LogCommand, Data: entry}).([]*fsmpb.Result)
}

// applyEach applies one command for each of these queues, 500 in an entry.
func (d *driver) applyEach(queues []string, command func(queue string) *fsmpb.Command) (results []*fsmpb.Result) {
	d.tb.Helper()
	for len(queues) > 0 {
		n := min(500, len(queues))
		commands := make([]*fsmpb.Command, n)
		for i, queue := range queues[:n] {
			commands[i] = command(queue)
		}
		for _, r := range d.apply(commands...) {
			if r.Error != nil {
				d.tb.Fatal(r.Error)
			}
			results = append(results, r)
		}
		queues = queues[n:]
	}
	return results
}

func createQueue(name string) *fsmpb.Command {
	return &fsmpb.Command{Op: &fsmpb.Command_CreateQueue{CreateQueue: &fsmpb.CreateQueue{
		Name: name, Settings: &fsmpb.QueueSettings{MaxLength: unlimited, VisibilityTimeoutS: 30},
	}}}
}

func deleteQueue(name string) *fsmpb.Command {
	return &fsmpb.Command{Op: &fsmpb.Command_DeleteQueue{DeleteQueue: &fsmpb.DeleteQueue{Name: name}}}
}

// send sends n messages of 256 bytes.
func send(queue string, n int) *fsmpb.Command {
	messages := make([]*fsmpb.NewMessage, n)
	for i := range messages {
		messages[i] = &fsmpb.NewMessage{Content: make([]byte, 256)}
	}
	return &fsmpb.Command{Op: &fsmpb.Command_SendMessage{SendMessage: &fsmpb.SendMessage{Queue: queue, Messages: messages}}}
}

// receive may take more messages than a client can ask for.
func receive(queue string, n int) *fsmpb.Command {
	return &fsmpb.Command{Op: &fsmpb.Command_ReceiveMessage{ReceiveMessage: &fsmpb.ReceiveMessage{Queue: queue, Max: uint32(n)}}}
}

// deleteReceived deletes the messages that a receive returned.
func deleteReceived(queue string, received *fsmpb.Result) *fsmpb.Command {
	return &fsmpb.Command{Op: &fsmpb.Command_DeleteMessage{DeleteMessage: &fsmpb.DeleteMessage{
		Queue: queue, Receipts: receiptsOf(received.GetReceive()),
	}}}
}

func receiptsOf(r *fsmpb.ReceiveResult) (receipts []*fsmpb.Receipt) {
	for _, d := range r.GetDeliveries() {
		receipts = append(receipts, &fsmpb.Receipt{Queue: r.Queue, Number: d.Number, Delivery: d.Delivery})
	}
	return receipts
}

// returnOf returns messages without an error.
func returnOf(receipts []*fsmpb.Receipt) *fsmpb.ReturnMessage {
	c := &fsmpb.ReturnMessage{}
	for _, r := range receipts {
		c.Returns = append(c.Returns, &fsmpb.MessageReturn{Receipt: r})
	}
	return c
}

// keepingQueue creates a queue that keeps any number of finished jobs.
func keepingQueue(name string, seconds uint32) *fsmpb.Command {
	c := createQueue(name)
	settings := c.GetCreateQueue().Settings
	settings.KeepFinishedS, settings.MaxFinished = seconds, uint64(setting.Named("max_finished").Max)
	return c
}

// finishReceived is deleteReceived with the same result for each message.
func finishReceived(queue string, received *fsmpb.Result, result string) *fsmpb.Command {
	c := deleteReceived(queue, received)
	for range c.GetDeleteMessage().Receipts {
		c.GetDeleteMessage().Results = append(c.GetDeleteMessage().Results, result)
	}
	return c
}

// createSet creates a set that sends an empty message.
func createSet(name, queue string) *fsmpb.Command {
	return &fsmpb.Command{Op: &fsmpb.Command_CreateSet{CreateSet: &fsmpb.CreateSet{Name: name, Queue: queue, Message: &fsmpb.NewMessage{}}}}
}

func sealSet(name string) *fsmpb.Command {
	return &fsmpb.Command{Op: &fsmpb.Command_SealSet{SealSet: &fsmpb.SealSet{Name: name}}}
}

// sendMembers is send for members of a set.
func sendMembers(queue, set string, n int) *fsmpb.Command {
	c := send(queue, n)
	for _, m := range c.GetSendMessage().Messages {
		m.Set = set
	}
	return c
}

// query runs a query of the admin.
func (d *driver) query(q *fsmpb.Query) *fsmpb.QueryResult {
	q.Principal = &fsmpb.Principal{Name: "admin", User: 1, Version: 1}
	return d.fsm.Query(q)
}

// set returns a set, or nil.
func (d *driver) set(name string) *fsmpb.Set {
	return d.query(&fsmpb.Query{Op: &fsmpb.Query_GetSet{GetSet: &fsmpb.GetSet{Name: name}}}).GetSet()
}

func sortedKeys[K cmp.Ordered, V any](m map[K]V) []K { return slices.Sorted(maps.Keys(m)) }
