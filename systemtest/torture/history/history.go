package history

import (
	"sync"
	"time"

	"github.com/fastqueue/fastqueue/client"
)

// History records requests and responses. All methods are safe for concurrent use. Call Findings
// after the workers have stopped.
type History struct {
	mu       sync.Mutex
	sends    map[string]*Send // by body, which is unique
	receives []*Receive
	deletes  []*Delete
	changes  []*Change
	restarts []*Restart
	tasks    map[string]*Task // by label
	records  []*Operation     // on users and queues
	failures []*Failure
	faults   []Span
	seen     []Finding

	inventories []*Inventory
	queues      map[string]Queue
	cancels     []*Cancel
	lookups     []*Lookup
	limits      []*Limits
	schedules   []*Schedule

	finishes   []*Finish
	looks      []*Look
	trims      []Span
	sets       map[string]*Set      // by name
	memberEnds map[string]time.Time // by body: the start of the first attempt that may have ended the member
	setEnds    []*SetEnd

	handled map[string]*handled // by message ID

	workflows            map[string]*workflow // by message ID
	kills, workflowMoves int

	sagas          map[string]*saga    // by message ID
	onceIDs        map[string][]string // by key
	outbox         Outbox
	repeatedSaves  int
	inboxSends     map[string]InboxSend // by body
	inboxReads     []InboxRead
	inboxesDrained time.Time

	purchases map[string]*Purchase // by message ID

	builds       []*Build
	buildOutputs []*BuildOutput

	ledgers           []*Ledger
	customerSchedules []*CustomerSchedules

	publishes   map[string]*Publish // by body
	subscribers []*Subscriber
	temporaries []*Temporary

	sendsOK, deletesOK, begins int
	cases                      Cases // of the last call of Findings
	pipeline                   *Pipeline
	jobPauses                  []*JobPause
	lostRaces                  int
	limiters                   []*Limiter
}

// New returns an empty history.
func New() *History {
	return &History{
		sends: map[string]*Send{}, tasks: map[string]*Task{}, queues: map[string]Queue{}, sets: map[string]*Set{}, memberEnds: map[string]time.Time{},
		handled: map[string]*handled{}, workflows: map[string]*workflow{}, publishes: map[string]*Publish{},
		sagas: map[string]*saga{}, onceIDs: map[string][]string{}, inboxSends: map[string]InboxSend{},
		purchases: map[string]*Purchase{},
	}
}

// Outcome is what a client knows about the effect of a request.
type Outcome int

const (
	// OK means that the request was applied.
	OK Outcome = iota
	// Rejected means that the request had no effect.
	Rejected
	// Unknown means that the request may have been applied, or may still be.
	Unknown
)

func (a Outcome) String() string { return [...]string{"ok", "rejected", "unknown"}[a] }

// String returns both times of day.
func (s Span) String() string {
	const layout = "15:04:05.000"
	return s.Start.UTC().Format(layout) + " to " + s.End.UTC().Format(layout)
}

// Span is the time from just before a request until just after its response.
type Span struct{ Start, End time.Time }

// Send is one sent message, alone or in a batch.
type Send struct {
	Span
	Queue, Body, MessageID string // the ID of a follow-up job is unknown
	Label                  string // names the messages of a Task; empty: none
	Delay                  time.Duration
	Priority               int
	Group                  string // empty: none
	Job                    string // deduplication key; empty: none
	IfExists               client.IfExists
	Duplicate              bool // the cluster stored nothing, and MessageID is that of the first message with the key
	Outcome                Outcome
	Code                   string // error code
	Key                    *Key
}

// stored reports whether the cluster has certainly stored the message.
func (s *Send) stored() bool { return s.Outcome == OK && !s.Duplicate }

type Receive struct {
	Span
	Queue      string
	Outcome    Outcome
	Code       string // error code
	Key        *Key
	Lease      time.Duration // that it asks for
	Pushed     bool          // it is a frame of a subscription, and starts when the worker gave the credit
	HasDeletes bool          // it also deletes the messages of an earlier receive
	Deliveries []*Delivery   // in the order of the response
}

// Delivery is one message in the response to a receive.
type Delivery struct {
	Of                      *Receive
	Body, MessageID, Handle string
	Lease                   time.Duration
	Count                   int       // receive count in the response, or 0 if it has none
	Confirm                 bool      // it is a pushed last attempt, which the worker must confirm
	First                   time.Time // of its first attempt, by the cluster's clock; zero: unknown
}

// Delete is an attempt to delete a message with the receipt handle of a delivery.
type Delete struct {
	Span
	Of      *Delivery
	Outcome Outcome
	Code    string // error code if rejected
	Key     *Key
	Jobs    []*Send // sent by the same request
}

// Change is an attempt to change the lease of a delivery, or to return its message. The new lease or
// delay starts with the request.
type Change struct {
	Span
	Of      *Delivery
	Lease   time.Duration // or the shortest delay of a returned message
	Return  *Return       // nil if only the lease changes
	Outcome Outcome
}

// Failure is one attempt to receive that got no response or a 5xx status. The node may have leased
// messages and returned them later, even if the client's next attempt succeeded.
type Failure struct {
	Span
	Queue string
}

func (h *History) AddSend(s *Send) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.sends[s.Body] = s
	if s.stored() {
		h.sendsOK++
	}
}

func (h *History) AddReceive(r *Receive) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.receives = append(h.receives, r)
}

func (h *History) AddDelete(d *Delete) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.deletes = append(h.deletes, d)
	if d.Outcome == OK {
		h.deletesOK++
	}
}

// AddChange records a change of a lease.
func (h *History) AddChange(c *Change) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.changes = append(h.changes, c)
}

func (h *History) AddRestart(r *Restart) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.restarts = append(h.restarts, r)
}

func (h *History) AddInventory(i *Inventory) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.inventories = append(h.inventories, i)
}

// Queue has the settings of a queue that decide what happens to its messages.
type Queue struct {
	MaxAttempts int           // 0: no limit
	DeadLetters string        // queue to which dead messages move; empty: they stay
	Retention   time.Duration // 0: forever
	Groups      bool          // its messages have groups, which take turns
	FIFO        bool          // each group is strictly in order; needs Groups
	KeyWindow   time.Duration // how long a deduplication key is taken
	Unique      bool          // a deduplication key is taken while its message exists
	OnlyPushed  bool          // nobody receives with requests, or returns dead messages, before the last inventory
	Named       bool          // jobs outlast KeyWindow, and clients find, cancel and ignore them by their keys
	Replaced    bool          // each send replaces or updates the job with its key
}

// cancelsJobs reports whether a job can end without a delete by its worker.
func (q Queue) cancelsJobs() bool { return q.Unique || q.Named || q.Replaced }

// SetQueue records the settings of a queue.
func (h *History) SetQueue(name string, q Queue) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.queues[name] = q
}

func (h *History) AddOperation(o *Operation) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.records = append(h.records, o)
}

// AddFailure records a failed attempt to receive.
func (h *History) AddFailure(f *Failure) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.failures = append(h.failures, f)
}

// AddFault records the time of an injected fault. During a fault, a node may repeat a receive for
// one request.
func (h *History) AddFault(s Span) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.faults = append(h.faults, s)
}

// AddFinding records a violation that a worker found.
func (h *History) AddFinding(k Kind, text string) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.seen = append(h.seen, Finding{k, text})
}

// Acknowledged returns the number of successful sends and deletes.
func (h *History) Acknowledged() (sends, deletes int) {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.sendsOK, h.deletesOK
}

// UnknownSends returns the number of sends with unknown outcome.
func (h *History) UnknownSends() int {
	h.mu.Lock()
	defer h.mu.Unlock()
	n := 0
	for _, s := range h.sends {
		if s.Outcome == Unknown {
			n++
		}
	}
	return n
}
