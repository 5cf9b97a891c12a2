package fsm

import (
	"bytes"
	"fmt"
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"
	"pgregory.net/rapid"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/limits"
	"github.com/fastqueue/fastqueue/fsm/versions"
)

// speaker generates commands for a few queues and users. It reuses receipts, logins and API keys
// from earlier results.
type speaker struct {
	model    *model // shows the messages of tasks
	now      int64
	fifo     uint32 // the setting of most queues
	inTeams  bool   // it draws from teamQueues
	receipts []*fsmpb.Receipt
	families []*fsmpb.TokenFamily
	hashes   [][]byte // of API keys
	users    []*fsmpb.Principal
	subjects []*fsmpb.Subject
	epochs   []uint64 // of sessions
	number   uint64   // highest number so far
	said     []*fsmpb.Command
	clients  map[string]*speakerClient // by session
}

func newSpeaker(m *model) *speaker {
	return &speaker{model: m, now: 1_700_000_000_000, users: []*fsmpb.Principal{{User: 1, Version: 1}}, clients: map[string]*speakerClient{}}
}

func draw(t *rapid.T, what string, from, to int) int { return rapid.IntRange(from, to).Draw(t, what) }

func one[T any](t *rapid.T, what string, of []T) T { return rapid.SampledFrom(of).Draw(t, what) }

// latest picks one of the last items, mostly one of the very last.
func latest[T any](t *rapid.T, what string, of []T) T {
	span := one(t, "of the last", []int{5, 10, 40})
	return of[len(of)-1-draw(t, what, 0, min(len(of), span)-1)]
}

// oneIn is true for about one in n commands.
func oneIn(t *rapid.T, what string, n int) bool {
	return draw(t, what, 1, n) == n
}

// time returns the time of the next entry. It is usually a little later, but can be much later, or
// earlier as after a leader change.
func (s *speaker) time(t *rapid.T) int64 {
	switch draw(t, "time", 0, 19) {
	case 0:
		return s.now - int64(draw(t, "back", 1, 5_000))
	case 1, 2, 3:
		s.now += int64(draw(t, "seconds", 1, 60)) * 1_000
	case 4:
		s.now += int64(draw(t, "minutes", 1, 120)) * 60_000
	case 5:
		s.now += one(t, "days", []int64{1, 2, 3, 4, 5, 6, 7, 8, 399, 400}) * 24 * 3_600_000
	case 6, 7, 8:
		s.now += int64(draw(t, "a moment", 0, 30))
	default:
		s.now += int64(draw(t, "milliseconds", 0, 2_000))
	}
	return s.now
}

// command returns a new command, with or without a session, or repeats an earlier one.
func (s *speaker) command(t *rapid.T) *fsmpb.Command {
	if len(s.said) > 0 && draw(t, "again", 0, 9) == 0 {
		return latest(t, "which", s.said)
	}
	var c *fsmpb.Command
	switch draw(t, "about", 0, 25) {
	case 25:
		c = s.issuerCommand(t)
	case 22, 23, 24:
		c = s.setCommand(t, s.queue(t))
	case 20, 21:
		c = s.scheduleCommand(t, s.queue(t))
		if rarely(t, "of a customer", 3) {
			c = s.customerCommand(t, s.queue(t))
		}
	case 0, 1, 2, 3:
		c = s.userCommand(t)
	case 4, 5:
		c = s.memberCommand(t)
	case 6, 7, 8:
		c = s.taskCommand(t, s.queue(t))
	case 9, 10:
		c = s.flowCommand(t, s.queue(t))
		c.Principal = s.principal(t)
	default:
		c = s.queueCommand(t)
	}
	if len(s.epochs) > 0 && draw(t, "session", 0, 2) == 0 {
		c.Session = s.numbered(t)
	}
	s.addOutput(t, c)
	s.said = append(s.said, c)
	return c
}

// numbered usually uses the next number of the latest session, and sometimes a number that another
// command may have used.
func (s *speaker) numbered(t *rapid.T) *fsmpb.Session {
	n := &fsmpb.Session{Epoch: s.epochs[len(s.epochs)-1]}
	switch draw(t, "epoch", 0, 9) {
	case 0:
		n.Epoch = uint64(draw(t, "epoch of nobody", 0, 9))
	case 1, 2:
		n.Epoch = latest(t, "epoch of", s.epochs)
	}
	n.Number = s.number + 1 - min(s.number, uint64(max(0, draw(t, "number before", -12, 8))))
	s.number = max(s.number, n.Number)
	n.LowestOpen = n.Number - min(n.Number, uint64(draw(t, "lowest open before", 0, 10)))
	return n
}

func modelMember(id string) *fsmpb.Member {
	return &fsmpb.Member{Id: id, MinLevel: MinLevel, MaxLevel: MaxLevel}
}

func (s *speaker) memberCommand(t *rapid.T) *fsmpb.Command {
	member := one(t, "member", []string{"n", "n", "m"})
	switch draw(t, "member command", 0, 10) {
	case 0:
		return &fsmpb.Command{Op: &fsmpb.Command_RemoveMember{RemoveMember: &fsmpb.RemoveMember{Id: member}}}
	case 1, 2:
		return &fsmpb.Command{Op: &fsmpb.Command_PutMember{PutMember: &fsmpb.PutMember{Member: modelMember(member)}}}
	case 3:
		return &fsmpb.Command{Op: &fsmpb.Command_RaiseLevel{RaiseLevel: &fsmpb.RaiseLevel{Level: uint32(draw(t, "level", MinLevel, MaxLevel))}}}
	}
	return &fsmpb.Command{Op: &fsmpb.Command_RegisterSession{RegisterSession: &fsmpb.RegisterSession{
		Member: member, Index: uint32(draw(t, "index", 0, limits.MaxSessionsPerMember)), Nonce: one(t, "nonce", []string{"x", "y"}),
	}}}
}

func (s *speaker) queueCommand(t *rapid.T) *fsmpb.Command {
	queue := s.queue(t)
	if draw(t, "merged", 0, 5) == 5 {
		return s.merged(t, queue)
	}
	c := &fsmpb.Command{Principal: s.principal(t)}
	switch n := draw(t, "command", 0, 99); {
	case n < 6:
		c.Op = s.create(t, queue).Op
	case n < 11:
		u := s.update(t, queue)
		u.IfVersion = s.ifVersion(t, versionOf(s.model.queues[queue], (*modelQueue).version))
		c.Op = &fsmpb.Command_UpdateQueue{UpdateQueue: u}
	case n < 12:
		c.Op = &fsmpb.Command_DeleteQueue{DeleteQueue: &fsmpb.DeleteQueue{Name: queue, IfEmpty: rapid.Bool().Draw(t, "if empty")}}
		c.GetDeleteQueue().IfUnused = rapid.Bool().Draw(t, "if unused")
	case n < 13:
		c.Op = &fsmpb.Command_PurgeQueue{PurgeQueue: &fsmpb.PurgeQueue{Name: queue}}
	case n < 42:
		c.Op = &fsmpb.Command_SendMessage{SendMessage: s.continuing(t, s.send(t, queue))}
	case n < 72:
		c.Op = &fsmpb.Command_ReceiveMessage{ReceiveMessage: s.receive(t, queue)}
	case n < 84:
		d := s.withResults(t, &fsmpb.DeleteMessage{Queue: queue, Receipts: s.some(t), Cancel: s.cancelOptions(t)})
		if draw(t, "with follow-up jobs", 0, 2) == 0 {
			d = s.followUps(t, queue)
		}
		c.Op = &fsmpb.Command_DeleteMessage{DeleteMessage: d}
	case n < 91:
		m := &fsmpb.ChangeVisibility{Queue: queue}
		for _, r := range s.some(t) {
			m.Changes = append(m.Changes, &fsmpb.VisibilityChange{
				Receipt: r, VisibilityTimeoutS: uint32(draw(t, "visibility", 0, 60)), Renewal: rapid.Bool().Draw(t, "renewal"), Progress: s.progress(t),
			})
		}
		c.Op = &fsmpb.Command_ChangeVisibility{ChangeVisibility: m}
	case n < 97:
		if c.Op = (&fsmpb.Command_ReturnMessage{ReturnMessage: s.returns(t, queue)}); draw(t, "by its node", 0, 3) == 0 {
			c.Principal = nil
		}
	default:
		c.Op = &fsmpb.Command_Tick{Tick: &fsmpb.Tick{}}
	}
	return c
}

// send usually sends a few small messages. Sometimes it sends more with one delay than one entry
// can handle, or messages too large for one receive.
func (s *speaker) send(t *rapid.T, queue string) *fsmpb.SendMessage {
	c := &fsmpb.SendMessage{Queue: queue}
	if draw(t, "with key", 0, 3) == 0 {
		c.IdempotencyKey = &fsmpb.IdempotencyKey{Key: one(t, "key", []string{"k1", "k2", "k3"}), RequestHash: []byte(one(t, "hash", []string{"h1", "h1", "h2"}))}
	}
	switch draw(t, "sizes", 0, 19) {
	case 0:
		keys := rapid.Bool().Draw(t, "with keys")
		var m *fsmpb.NewMessage
		tenth := max(s.model.budget.duePerEntry/10, 6) // enough for a block
		for i := range draw(t, "many messages", 7*tenth, 14*tenth) {
			if i%tenth == 0 {
				m = s.message(t, queue, []byte("many"))
			}
			if m = proto.CloneOf(m); keys {
				m.Key = fmt.Sprint("many", i)
			}
			c.Messages = append(c.Messages, m)
		}
	case 1:
		for range draw(t, "large messages", 1, 3) {
			c.Messages = append(c.Messages, s.message(t, queue, bytes.Repeat([]byte("large"), draw(t, "size", 60_000, 200_000))))
		}
	default:
		for range draw(t, "messages", 1, 6) {
			c.Messages = append(c.Messages, s.message(t, queue, fmt.Appendf(nil, "at %d", s.now)))
		}
	}
	return c
}

// message returns one that the queue accepts, with few exceptions.
func (s *speaker) message(t *rapid.T, queue string, content []byte) *fsmpb.NewMessage {
	m := s.withExtras(t, &fsmpb.NewMessage{Content: withLabels(t, content), Group: one(t, "group", []string{"", "", "g1", "g2", "g3"}), Key: s.deduplicationKey(t)})
	s.withIfExists(m, s.ifExists(t, m.Key))
	if q := s.model.queues[queue]; q != nil && q.settings.Fifo != 0 && !rarely(t, "invalid", 20) {
		m.Group = one(t, "group", []string{"g1", "g2", "g3"})
		if isReplacement(m) {
			m.IfExists = fsmpb.IfExists_IGNORE
		}
		return m
	}
	if delay := draw(t, "delay", -5, 5); delay >= 0 {
		m.DelayS = new(uint32(delay))
	}
	m.Priority = one(t, "priority", []int32{0, 0, 0, 0, -limits.MaxPriority, 5})
	return m
}

func (s *speaker) receive(t *rapid.T, queue string) *fsmpb.ReceiveMessage {
	c := &fsmpb.ReceiveMessage{Queue: queue, Max: uint32(draw(t, "max", 1, 10)), Worker: one(t, "worker", []string{"", "w1", "w2"})}
	c.History, c.Tries = oneIn(t, "history", 2), rarely(t, "tries", 2)
	c.Rollbacks = c.Tries && rarely(t, "rollbacks", 2)
	if c.Pushed = rapid.Bool().Draw(t, "pushed"); !c.Pushed {
		c.AttemptId = one(t, "attempt ID", []string{"", "r1", ""})
	}
	if draw(t, "with visibility", 0, 3) == 0 {
		c.VisibilityTimeoutS = proto.Uint32(uint32(draw(t, "visibility", 0, 10)))
	}
	switch draw(t, "with", 0, 19) {
	case 0: // more than clients may request, to lease more than one entry can free
		c.Max = 1_400
	case 1, 2, 3, 4:
		c.Delete = s.some(t)
	}
	return c
}

func (s *speaker) returns(t *rapid.T, queue string) *fsmpb.ReturnMessage {
	c := &fsmpb.ReturnMessage{Queue: queue}
	for _, r := range s.some(t) {
		one := &fsmpb.MessageReturn{Receipt: r, Dead: draw(t, "dead", 0, 9) == 0}
		one.Error = rapid.SampledFrom([]string{"", "timeout: no answer", strings.Repeat("long ", 900)}).Draw(t, "error")
		if draw(t, "with queue", 0, 3) == 0 {
			one.Queue = s.queue(t)
		}
		if draw(t, "with delay", 0, 2) == 0 {
			one.DelayS = proto.Uint32(uint32(draw(t, "delay", 0, 10)))
		}
		one.NotBegun = oneIn(t, "not begun", 2)
		s.addRepair(t, one)
		c.Returns = append(c.Returns, one)
	}
	if draw(t, "with a key", 0, 3) == 3 {
		c.IdempotencyKey = &fsmpb.IdempotencyKey{Key: fmt.Sprint("return ", len(c.Returns)), RequestHash: []byte("return")}
	}
	return c
}

// some picks receipts of recent deliveries, IDs of their messages or others, deduplication keys, and a few that do not exist.
func (s *speaker) some(t *rapid.T) (receipts []*fsmpb.Receipt) {
	for range draw(t, "receipts", 1, 3) {
		if key := s.deduplicationKey(t); key != "" && draw(t, "by key", 0, 2) == 0 {
			group := one(t, "group of the key", []string{"", "g1"})
			receipts = append(receipts, &fsmpb.Receipt{Key: key, Group: group, Ended: oneIn(t, "ended", 2)})
			continue
		}
		if len(s.receipts) == 0 || draw(t, "forged", 0, 19) == 0 {
			receipts = append(receipts, &fsmpb.Receipt{
				Queue: uint64(draw(t, "queue id", 0, 9)), Number: uint64(draw(t, "sequence", 0, 9)), Delivery: uint32(draw(t, "delivery", 0, 3)),
			})
			continue
		}
		r := latest(t, "receipt", s.receipts)
		if draw(t, "by ID", 0, 2) == 0 {
			r = &fsmpb.Receipt{Number: r.Number + uint64(draw(t, "after", 0, 3))}
			r.Ended = r.Number%3 == 0
		} else if rapid.Bool().Draw(t, "lenient") {
			r = &fsmpb.Receipt{Queue: r.Queue, Number: r.Number, Delivery: r.Delivery, Lenient: true}
		}
		receipts = append(receipts, r)
	}
	return receipts
}

// principal is usually the first admin with a valid token.
func (s *speaker) principal(t *rapid.T) *fsmpb.Principal {
	switch n := draw(t, "principal", 0, 19); {
	case n < 2 && len(s.hashes) > 0:
		return &fsmpb.Principal{ApiKey: latest(t, "API key", s.hashes), SigningKey: one(t, "signed for", []string{"", "sqs"})}
	case n < 4 && len(s.families) > 0:
		f := latest(t, "log-in", s.families)
		return &fsmpb.Principal{User: f.User, Version: f.UserVersion, Family: f.Id}
	case n < 9:
		return latest(t, "user", s.users[max(0, len(s.users)-5):])
	case n > 16 && len(s.model.issuers) > 0:
		return s.subject(t)
	case n == 9:
		return &fsmpb.Principal{ApiKey: []byte("nobody's")}
	}
	return s.users[0]
}

func (s *speaker) userCommand(t *rapid.T) *fsmpb.Command {
	c := &fsmpb.Command{Principal: s.principal(t)}
	name := one(t, "name", []string{"bob", "bob", "eve", "admin"})
	family := &fsmpb.TokenFamily{Id: 999}
	if len(s.families) > 0 {
		family = latest(t, "log-in", s.families)
	}
	switch n := draw(t, "user command", 0, 99); {
	case n < 12:
		c.Op = &fsmpb.Command_RegisterUser{RegisterUser: &fsmpb.RegisterUser{Name: name, ByAdmin: n < 6, Can: s.rights(t)}}
	case n < 30:
		c.Op = &fsmpb.Command_Login{Login: &fsmpb.Login{User: latest(t, "user", s.users)}}
	case n < 42:
		c.Op = &fsmpb.Command_RefreshToken{RefreshToken: &fsmpb.RefreshToken{User: family.User, Family: family.Id, Generation: family.Generation}}
	case n < 46 && len(s.subjects) > 0 && s.model.level == MaxLevel:
		c.Principal = loginOf(s.subjects[len(s.subjects)-1])
		c.Op = &fsmpb.Command_Logout{Logout: &fsmpb.Logout{Family: c.Principal.Family, OfSubject: true}}
	case n < 50:
		c.Op = &fsmpb.Command_Logout{Logout: &fsmpb.Logout{User: family.User, Family: family.Id}}
	case n < 65:
		hash := hashOf(fmt.Sprint(draw(t, "key", 0, 30)))
		c.Op = &fsmpb.Command_CreateApiKey{CreateApiKey: &fsmpb.CreateAPIKey{Name: "key", Hash: hash, ExpiresInDays: uint32(draw(t, "days", 0, 2)), Can: s.rights(t)}}
		c.GetCreateApiKey().NoSqs = rapid.Bool().Draw(t, "without SQS")
		if n < 57 { // a key of its own, if the user is no admin
			c.Principal, c.GetCreateApiKey().Can = s.users[len(s.users)-1], nil
		}
		s.hashes = append(s.hashes, hash)
	case n < 70:
		c.Op = &fsmpb.Command_DeleteApiKey{DeleteApiKey: &fsmpb.DeleteAPIKey{Id: uint64(draw(t, "id", 1, 30))}}
	case n < 75:
		u := &fsmpb.UpdateAPIKey{Id: uint64(draw(t, "id", 1, 30)), Can: s.rights(t), NoSqs: rapid.Bool().Draw(t, "without SQS")}
		if rapid.Bool().Draw(t, "with days") {
			u.ExpiresInDays = proto.Uint32(uint32(draw(t, "days", 0, 2)))
		}
		u.IfVersion = s.ifVersion(t, versionOf(s.model.key(u.Id), versions.OfAPIKey))
		c.Op = &fsmpb.Command_UpdateApiKey{UpdateApiKey: u}
	case n < 83:
		c.Op = &fsmpb.Command_RecordKeyUse{RecordKeyUse: &fsmpb.RecordKeyUse{Id: uint64(draw(t, "id", 1, 30))}}
	case n < 84:
		c.Op = &fsmpb.Command_DeleteUser{DeleteUser: &fsmpb.DeleteUser{Name: one(t, "who", []string{"bob", "eve"})}}
	case n < 89:
		c.Op = &fsmpb.Command_DeleteUser{DeleteUser: &fsmpb.DeleteUser{User: latest(t, "user", s.users[min(1, len(s.users)-1):])}} // not the most active user
	case n < 91:
		c.Op = &fsmpb.Command_ChangePassword{ChangePassword: &fsmpb.ChangePassword{User: latest(t, "user", s.users)}}
	default:
		can := s.rights(t)
		if name == "admin" && draw(t, "stays admin", 0, 4) > 0 {
			can = append(can, &fsmpb.Right{Verb: fsmpb.Verb_ADMIN})
		}
		version := s.ifVersion(t, versionOf(s.model.users[name], versions.OfUser))
		c.Op = &fsmpb.Command_SetRights{SetRights: &fsmpb.SetRights{Name: name, Can: can, IfVersion: version}}
	}
	return c
}

// learn saves values from a result for later commands.
func (s *speaker) learn(r *fsmpb.Result) {
	for _, d := range r.GetReceive().GetDeliveries() {
		s.receipts = append(s.receipts, &fsmpb.Receipt{Queue: r.GetReceive().Queue, Number: d.Number, Delivery: d.Delivery})
	}
	if f := r.GetFamily(); f != nil {
		s.families = append(s.families, f)
	}
	if r.GetSession() != nil {
		s.epochs = append(s.epochs, r.GetSession().Epoch)
	}
	if u := r.GetUser(); u != nil {
		p := &fsmpb.Principal{User: u.Id, Version: u.Version}
		i := slices.IndexFunc(s.users, func(o *fsmpb.Principal) bool { return o.User == u.Id })
		if i < 0 {
			s.users = append(s.users, p)
		} else {
			s.users[i] = p
		}
	}
}
