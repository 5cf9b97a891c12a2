package httpd

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/fastqueue/fastqueue/cluster"
	"github.com/fastqueue/fastqueue/cluster/backup"
	"github.com/fastqueue/fastqueue/fsm"
	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/history"
	"github.com/fastqueue/fastqueue/fsm/limits"
)

// fakeNode is a node with a small model of the state. It fails on demand: err is the error of the
// leader, staleErr that of ReadStale, and keysErr that of Keys. mu guards all fields.
type fakeNode struct {
	mu       sync.Mutex
	err      error
	staleErr error
	keysErr  error
	reject   *fsmpb.Error // the result of every command
	now      time.Time
	keys     *fsmpb.Keys // this node's copy
	leader   *fsmpb.Keys // the leader's copy
	notReady []string

	draining bool
	starting bool // it has not read its data directory yet

	lastID   uint64
	users    map[string]*fsmpb.User
	families map[uint64]*fsmpb.TokenFamily
	queues   map[string]*fakeQueue
	commands []*fsmpb.Command
	queries  []*fsmpb.Query // at the leader

	members []string // the first one leads

	backup      *fakeBackup // nil: none is running
	backupEnded chan struct{}
	viewLevel   uint32 // the level that Cluster reports
	backupText  string // empty: a short text

	onReceive func(ctx context.Context, wait time.Duration)
}

type fakeQueue struct {
	info     *fsmpb.QueueInfo
	id, last uint64
	messages []*fakeMessage
}

type fakeMessage struct {
	sequence uint64
	delivery uint32
	leased   bool
	content  []byte
}

func newFakeNode() *fakeNode {
	keys := &fsmpb.Keys{
		SigningKeys: []*fsmpb.SigningKey{{Id: "k1", Secret: []byte("first secret")}, {Id: "k2", Secret: []byte("second secret")}},
		ReceiptKey:  []byte("receipt key"),
	}
	return &fakeNode{now: time.UnixMilli(1_800_000_000_000), keys: keys, leader: keys, users: map[string]*fsmpb.User{},
		families: map[uint64]*fsmpb.TokenFamily{}, queues: map[string]*fakeQueue{}, backupEnded: make(chan struct{}, 10)}
}

func (n *fakeNode) WaitTime(queue string) time.Duration {
	n.mu.Lock()
	defer n.mu.Unlock()
	if q := n.queues[queue]; q != nil {
		return time.Duration(q.info.Settings.WaitTimeS) * time.Second
	}
	return 0
}

func (n *fakeNode) Now() time.Time {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.now
}

func (n *fakeNode) Keys(context.Context) (*fsmpb.Keys, error) { return n.keys, n.keysErr }
func (n *fakeNode) Ready() []string                           { return n.notReady }
func (n *fakeNode) Merge(*fsmpb.Principal, *fsmpb.Part, bool, time.Time, fsm.PartDone) {
	panic("the tests of streams need a real node")
}

func (n *fakeNode) Level() uint32        { return fsm.MaxLevel }
func (n *fakeNode) HasLevel(uint32) bool { return true }
func (n *fakeNode) Draining() bool       { return n.draining }

func (n *fakeNode) Contact() cluster.Contact {
	return cluster.Contact{Current: true}
}

func (n *fakeNode) Cluster() cluster.View {
	if n.starting {
		return cluster.View{}
	}
	return cluster.View{ClusterID: "c1", Node: "n1", Leader: "n2", Term: 3, LeaderLastContactMs: 12, Summary: "Well.", Level: n.viewLevel, Members: []cluster.MemberView{
		{Name: "n1", ID: "n1-abc", Voter: true, HTTP: "h:1", Cluster: "h:2", Lag: 4, Version: "v", LastContactMs: -1,
			Up: true, Ready: true, LagSeconds: .5, AppliedIndex: 7, DiskFree: 9, ClockDifferenceMs: -3}},
		StateHashes: []cluster.StateHash{{Index: 8, Hash: "00000000000000ab"}}}
}

func (n *fakeNode) ClusterNow(context.Context) cluster.View {
	v := n.Cluster()
	v.Summary = "Well, as of now."
	return v
}

func (n *fakeNode) advance(d time.Duration) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.now = n.now.Add(d)
}

func (n *fakeNode) id() uint64 {
	n.lastID++
	return n.lastID
}

func (n *fakeNode) userOf(p *fsmpb.Principal) *fsmpb.User {
	u := n.users[p.GetName()]
	if u.GetId() != p.GetUser() || u.GetVersion() != p.GetVersion() {
		return nil
	}
	return u
}

func (n *fakeNode) Read(_ context.Context, q *fsmpb.Query) (*fsmpb.QueryResult, error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.queries = append(n.queries, q)
	if n.err != nil {
		return nil, n.err
	}
	return decided(n.query(q))
}

func (n *fakeNode) ReadStale(q *fsmpb.Query) (*fsmpb.QueryResult, error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.staleErr != nil {
		return nil, n.staleErr
	}
	return decided(n.query(q))
}

// RemoveMember implements Node. It keeps the last member.
func (n *fakeNode) RemoveMember(_ context.Context, name string) error {
	n.mu.Lock()
	defer n.mu.Unlock()
	i := slices.Index(n.members, name)
	switch {
	case n.err != nil:
		return n.err
	case i < 0:
		return &errcode.Error{Code: cluster.CodeMemberNotFound, Detail: "There is no such member."}
	case len(n.members) == 1:
		return &errcode.Error{Code: cluster.CodeMajorityAtRisk, Detail: "It is the last one."}
	}
	n.members = slices.Delete(n.members, i, i+1)
	return nil
}

// Backup implements Node. There is one backup at a time.
func (n *fakeNode) Backup(_ context.Context, index uint64) (backup.Stream, error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.backup != nil {
		return backup.Stream{}, &errcode.Error{Code: cluster.CodeBackupRunning}
	}
	text := cmp.Or(n.backupText, fmt.Sprintf("backup of entry %d", index))
	n.backup = &fakeBackup{Reader: strings.NewReader(text), node: n}
	return backup.Stream{ReadCloser: n.backup, Size: n.backup.Size()}, nil
}

type fakeBackup struct {
	*strings.Reader
	node *fakeNode
}

func (b *fakeBackup) Close() error {
	b.node.mu.Lock()
	defer b.node.mu.Unlock()
	b.node.backup = nil
	b.node.backupEnded <- struct{}{}
	return nil
}

// TransferLeadership implements Node. Without a name, it chooses the second member.
func (n *fakeNode) TransferLeadership(_ context.Context, name string) (string, error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.err != nil {
		return "", n.err
	}
	i := 1
	if name != "" {
		if i = slices.Index(n.members, name); i < 0 {
			return "", &errcode.Error{Code: cluster.CodeMemberNotFound, Detail: "There is no such member."}
		}
	}
	n.members[0], n.members[i] = n.members[i], n.members[0]
	return n.members[0], nil
}

func (n *fakeNode) query(q *fsmpb.Query) *fsmpb.QueryResult {
	switch op := q.Op.(type) {
	case *fsmpb.Query_GetUser:
		if u := n.users[op.GetUser.Name]; u != nil {
			return &fsmpb.QueryResult{Value: &fsmpb.QueryResult_User{User: u}}
		}
		return &fsmpb.QueryResult{Error: &fsmpb.Error{Code: errcode.UserNotFound}}
	case *fsmpb.Query_GetKeys:
		return &fsmpb.QueryResult{Value: &fsmpb.QueryResult_Keys{Keys: n.leader}}
	}
	u := n.userOf(q.Principal)
	if u == nil {
		return &fsmpb.QueryResult{Error: &fsmpb.Error{Code: errcode.Unauthenticated}}
	}
	if check := q.GetCheckPrincipal(); check != nil {
		if check.Right.GetVerb() == fsmpb.Verb_ADMIN { // no user of the fake is an admin
			return &fsmpb.QueryResult{Error: &fsmpb.Error{Code: errcode.Forbidden, Missing: check.Right}}
		}
		return &fsmpb.QueryResult{Value: &fsmpb.QueryResult_Caller{Caller: &fsmpb.Caller{Id: u.Id, Name: u.Name, Can: u.Can}}}
	}
	if f := n.queues[q.GetGetQueue().GetName()]; f != nil {
		return &fsmpb.QueryResult{Value: &fsmpb.QueryResult_Queue{Queue: f.counted()}}
	}
	list := &fsmpb.QueueList{}
	for name, f := range n.queues {
		if name > q.GetListQueues().GetAfter() {
			list.Queues = append(list.Queues, f.counted())
		}
	}
	slices.SortFunc(list.Queues, func(a, b *fsmpb.QueueInfo) int { return strings.Compare(a.Name, b.Name) })
	if most := int(q.GetListQueues().GetLimit()); len(list.Queues) > most {
		list.Queues, list.More = list.Queues[:most], true
	}
	return &fsmpb.QueryResult{Value: &fsmpb.QueryResult_Queues{Queues: list}}
}

func (f *fakeQueue) counted() *fsmpb.QueueInfo {
	f.info.Ready, f.info.Leased, f.info.Delayed = 0, 0, 0
	for i, m := range f.messages {
		switch { // uses all three, to test the sum
		case m.leased:
			f.info.Leased++
		case i%2 == 0:
			f.info.Ready++
		default:
			f.info.Delayed++
		}
	}
	return f.info
}

func (n *fakeNode) Receive(ctx context.Context, cmd *fsmpb.Command, wait time.Duration) (*fsmpb.Result, error) {
	result, err := n.Propose(ctx, cmd)
	if n.onReceive != nil {
		n.onReceive(ctx, wait)
	}
	return result, err
}

func (n *fakeNode) Propose(_ context.Context, cmd *fsmpb.Command) (*fsmpb.Result, error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.commands = append(n.commands, cmd)
	if n.err != nil {
		return nil, n.err
	}
	if n.reject != nil {
		return nil, errcode.Of(n.reject)
	}
	return decided(n.apply(cmd))
}

// decided returns a rejection as an error, as a node does.
func decided[R interface{ GetError() *fsmpb.Error }](result R) (R, error) {
	return result, errcode.Of(result.GetError())
}

func rejected(code string) *fsmpb.Result { return &fsmpb.Result{Error: &fsmpb.Error{Code: code}} }

func (n *fakeNode) apply(cmd *fsmpb.Command) *fsmpb.Result {
	switch op := cmd.Op.(type) {
	case *fsmpb.Command_RegisterUser:
		if n.users[op.RegisterUser.Name] != nil {
			return rejected(errcode.UserExists)
		}
		n.users[op.RegisterUser.Name] = &fsmpb.User{Id: n.id(), Name: op.RegisterUser.Name, Version: 1, Can: op.RegisterUser.Can,
			PasswordHash: op.RegisterUser.PasswordHash}
		return &fsmpb.Result{}
	case *fsmpb.Command_Login:
		u := n.userOf(op.Login.User)
		f := &fsmpb.TokenFamily{Id: n.id(), User: u.Id, Generation: 1, RotatedMs: n.now.UnixMilli(), UserVersion: u.Version,
			UserName: u.Name}
		n.families[f.Id] = f
		return &fsmpb.Result{Value: &fsmpb.Result_Family{Family: f}}
	case *fsmpb.Command_RefreshToken:
		return n.applyRefresh(op.RefreshToken)
	case *fsmpb.Command_ChangePassword:
		u := n.userOf(op.ChangePassword.User)
		u.PasswordHash = op.ChangePassword.PasswordHash
		u.Version++
		return &fsmpb.Result{}
	case *fsmpb.Command_DeleteUser:
		delete(n.users, n.userOf(op.DeleteUser.User).GetName())
		return &fsmpb.Result{}
	case *fsmpb.Command_ReturnMessage:
		return &fsmpb.Result{}
	}
	if n.userOf(cmd.Principal) == nil {
		return rejected(errcode.Unauthenticated)
	}
	if authorize := cmd.GetAuthorize(); authorize != nil {
		if authorize.Right.Verb == fsmpb.Verb_ADMIN { // no user of the fake is an admin
			return &fsmpb.Result{Error: &fsmpb.Error{Code: errcode.Forbidden, Missing: authorize.Right}}
		}
		return &fsmpb.Result{}
	}
	return n.applyToQueue(cmd)
}

func (n *fakeNode) applyRefresh(c *fsmpb.RefreshToken) *fsmpb.Result {
	f := n.families[c.Family]
	switch {
	case f == nil:
		return rejected(errcode.RefreshInvalid)
	case f.Generation == c.Generation:
		f.Generation++
		f.RotatedMs = n.now.UnixMilli()
	case n.now.UnixMilli()-f.RotatedMs > limits.RefreshGrace.Milliseconds():
		delete(n.families, c.Family)
		return rejected(errcode.RefreshReused)
	}
	return &fsmpb.Result{Value: &fsmpb.Result_Family{Family: f}}
}

func (n *fakeNode) applyToQueue(cmd *fsmpb.Command) *fsmpb.Result {
	named := interface{ GetName() string }(cmd.GetUpdateQueue())
	name := named.GetName() + cmd.GetDeleteQueue().GetName() + cmd.GetSendMessage().GetQueue() +
		cmd.GetReceiveMessage().GetQueue() + cmd.GetDeleteMessage().GetQueue()
	if c := cmd.GetCreateQueue(); c != nil {
		if n.queues[c.Name] != nil {
			return rejected(errcode.QueueExists)
		}
		n.queues[c.Name] = &fakeQueue{id: n.id(), info: &fsmpb.QueueInfo{Name: c.Name, Settings: c.Settings}}
		return queueResult(n.queues[c.Name])
	}
	q := n.queues[name]
	if q == nil {
		return rejected(errcode.QueueNotFound)
	}
	switch op := cmd.Op.(type) {
	case *fsmpb.Command_UpdateQueue:
		if op.UpdateQueue.MaxLength != nil {
			q.info.Settings.MaxLength = *op.UpdateQueue.MaxLength
		}
		if op.UpdateQueue.VisibilityTimeoutS != nil {
			q.info.Settings.VisibilityTimeoutS = *op.UpdateQueue.VisibilityTimeoutS
		}
	case *fsmpb.Command_DeleteQueue:
		delete(n.queues, name)
	case *fsmpb.Command_SendMessage:
		return q.send(op.SendMessage)
	case *fsmpb.Command_ReceiveMessage:
		return q.receive(op.ReceiveMessage)
	case *fsmpb.Command_DeleteMessage:
		return q.delete(op.DeleteMessage)
	}
	return queueResult(q)
}

func queueResult(q *fakeQueue) *fsmpb.Result {
	return &fsmpb.Result{Value: &fsmpb.Result_Queue{Queue: q.counted()}}
}

func (f *fakeQueue) send(c *fsmpb.SendMessage) *fsmpb.Result {
	sent := &fsmpb.SendResult{Queue: f.id, First: f.last + 1}
	for _, m := range c.Messages {
		if len(f.messages) >= int(f.info.Settings.MaxLength) {
			sent.Error = &fsmpb.Error{Code: errcode.QueueFull, Count: 2, Limit: 2}
			break
		}
		f.last++
		f.messages = append(f.messages, &fakeMessage{sequence: f.last, content: m.Content})
		sent.Stored++
	}
	return &fsmpb.Result{Value: &fsmpb.Result_Send{Send: sent}}
}

func (f *fakeQueue) receive(c *fsmpb.ReceiveMessage) *fsmpb.Result {
	out := &fsmpb.ReceiveResult{Queue: f.id}
	for _, m := range f.messages {
		if !m.leased && len(out.Deliveries) < int(c.Max) {
			m.leased = c.GetVisibilityTimeoutS() > 0 || c.VisibilityTimeoutS == nil
			m.delivery++
			out.Deliveries = append(out.Deliveries, &fsmpb.Delivery{Number: m.sequence, Delivery: m.delivery, Count: m.delivery,
				Message: &fsmpb.Message{Content: m.content}})
		}
	}
	return &fsmpb.Result{Value: &fsmpb.Result_Receive{Receive: out}}
}

func (f *fakeQueue) delete(c *fsmpb.DeleteMessage) *fsmpb.Result {
	out := &fsmpb.DeleteResult{}
	for _, r := range c.Receipts {
		at := slices.IndexFunc(f.messages, func(m *fakeMessage) bool { return r.Queue == f.id && m.sequence == r.Number })
		e := &fsmpb.Error{}
		switch {
		case at < 0:
			e.Code = errcode.MessageNotFound
		case f.messages[at].delivery != r.Delivery:
			e.Code = errcode.ReceiptSuperseded
		default:
			f.messages = slices.Delete(f.messages, at, at+1)
		}
		out.Errors = append(out.Errors, e)
	}
	return &fsmpb.Result{Value: &fsmpb.Result_Delete{Delete: out}}
}

func (n *fakeNode) History() *history.History { return &history.History{} }
