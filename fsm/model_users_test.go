package fsm

import (
	"bytes"
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/fastqueue/fastqueue/fsm/access"
	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/versions"
)

// carryOut checks the permissions of the user and applies the command.
func (m *model) carryOut(c *fsmpb.Command) *fsmpb.Result {
	switch op := c.Op.(type) {
	case *fsmpb.Command_Tick:
		return &fsmpb.Result{}
	case *fsmpb.Command_InitCluster:
		if len(m.users) > 0 {
			return coded(errcode.Invalid)
		}
		m.register(op.InitCluster.AdminName, []*fsmpb.Right{{Verb: fsmpb.Verb_ADMIN}})
		m.member[op.InitCluster.Member.Id], m.level = true, op.InitCluster.Cluster.Level
		m.sent += op.InitCluster.SkippedNumbers
		return &fsmpb.Result{}
	case *fsmpb.Command_RaiseLevel: // all members of the model support all levels
		if op.RaiseLevel.Level <= m.level {
			return coded(errcode.Invalid)
		}
		m.level = op.RaiseLevel.Level
		for _, q := range m.queues {
			m.separateRecord(q.settings)
		}
		return &fsmpb.Result{}
	case *fsmpb.Command_PutMember:
		m.member[op.PutMember.Member.Id] = true
		return &fsmpb.Result{}
	case *fsmpb.Command_RemoveMember:
		delete(m.member, op.RemoveMember.Id)
		m.forget(func(l *modelList) bool { return l.member == op.RemoveMember.Id })
		return &fsmpb.Result{}
	case *fsmpb.Command_RecordKeyUse:
		if k := m.key(op.RecordKeyUse.Id); k != nil && (k.ExpiresMs == 0 || m.now < k.ExpiresMs) {
			k.LastUsedMs = m.now - m.now%time.Hour.Milliseconds()
		}
		return &fsmpb.Result{}
	case *fsmpb.Command_RegisterSession:
		return m.registerSession(op.RegisterSession)
	case *fsmpb.Command_StepTask:
		return m.stepTask(op.StepTask)
	case *fsmpb.Command_DeleteIdleQueue:
		return m.deleteIdleQueue(op.DeleteIdleQueue.Id)
	case *fsmpb.Command_TrimFinished:
		return m.trimFinished(int(op.TrimFinished.Percent), op.TrimFinished.SpareBytes)
	case *fsmpb.Command_RegisterUser:
		return m.registerUser(c.Principal, op.RegisterUser)
	case *fsmpb.Command_Login:
		return m.login(op.Login)
	case *fsmpb.Command_RefreshToken:
		return m.refresh(op.RefreshToken)
	case *fsmpb.Command_Logout:
		if op.Logout.OfSubject {
			m.logouts = append(m.logouts, [2]uint64{op.Logout.Family, access.SubjectID(c.Principal.Subject)})
		}
		m.logout(op.Logout.User, op.Logout.Family)
		return &fsmpb.Result{}
	case *fsmpb.Command_ChangePassword:
		return m.changePassword(op.ChangePassword.User)
	case *fsmpb.Command_DeleteUser:
		return m.deleteUser(c.Principal, op.DeleteUser)
	}
	if op := c.GetFireSchedule(); op.GetPlannedMs() != 0 { // by the leader
		return m.fireSchedule(op)
	}
	if op := c.GetFireCustomerSchedules(); op != nil {
		return m.fireCustomerSchedules(op)
	}
	if op := c.GetReturnMessage(); op != nil && c.Principal == nil {
		return m.returnAll(nil, op)
	}
	by := m.identify(c.Principal)
	if by == nil {
		return coded(errcode.Unauthenticated)
	}
	switch op := c.Op.(type) {
	case *fsmpb.Command_Merged, *fsmpb.Command_MergedSends:
		return m.merged(c.Principal, by, mergedOf(c))
	case *fsmpb.Command_PauseCluster:
		return m.pauseCluster(by, op.PauseCluster.Paused)
	case *fsmpb.Command_PutQuota:
		return m.putQuota(by, op.PutQuota)
	case *fsmpb.Command_DeleteQuota:
		return m.deleteQuota(by, op.DeleteQuota.Prefix)
	case *fsmpb.Command_PutIssuer:
		return m.putIssuer(by, op.PutIssuer)
	case *fsmpb.Command_DeleteIssuer:
		return m.deleteIssuer(by, op.DeleteIssuer.Name)
	case *fsmpb.Command_SetRights:
		return m.setRights(by, op.SetRights)
	case *fsmpb.Command_CreateApiKey:
		return m.createKey(by, op.CreateApiKey)
	case *fsmpb.Command_UpdateApiKey:
		return m.updateKey(by, op.UpdateApiKey)
	case *fsmpb.Command_DeleteApiKey:
		return m.deleteKey(by, op.DeleteApiKey)
	case *fsmpb.Command_UpdateTask:
		return m.updateTask(by, op.UpdateTask)
	case *fsmpb.Command_CancelTask:
		return m.cancelTask(by, op.CancelTask.Id)
	}
	if result := m.scheduleCommand(by, c); result != nil {
		return result
	}
	if result := m.customerCommand(by, c); result != nil {
		return result
	}
	if result := m.setCommand(by, c); result != nil {
		return result
	}
	return m.queueCommand(by, c)
}

// queueCommand checks the rights and applies a command on a queue.
func (m *model) queueCommand(by *modelCaller, c *fsmpb.Command) *fsmpb.Result {
	verb, named, targets := needs(c)
	if err := by.lacks(verb, named); err != nil && (c.GetCreateQueue() == nil || by.lacksOn(verb, named, true) != nil) {
		return err
	}
	q := m.queues[named]
	if q == nil && c.GetCreateQueue() == nil {
		return coded(errcode.QueueNotFound)
	}
	for _, target := range targets {
		if err := by.lacks(fsmpb.Verb_SEND, target); target != "" && err != nil {
			return err
		}
	}
	switch op := c.Op.(type) {
	case *fsmpb.Command_CreateQueue:
		return m.createQueue(by, named, op.CreateQueue.Settings)
	case *fsmpb.Command_UpdateQueue:
		return m.updateQueue(by, op.UpdateQueue)
	case *fsmpb.Command_DeleteQueue:
		if (op.DeleteQueue.IfEmpty || op.DeleteQueue.IfUnused) && q.count("ready")+q.count("leased")+q.count("delayed")+q.count("dead") > 0 ||
			(op.DeleteQueue.IfEmpty || op.DeleteQueue.IfUnused) && len(q.notices) > 0 {
			return &fsmpb.Result{Error: &fsmpb.Error{Code: errcode.QueueNotEmpty}}
		}
		if (op.DeleteQueue.IfEmpty || op.DeleteQueue.IfUnused) && len(q.schedules) > 0 {
			return coded(errcode.QueueInUse)
		}
		if op.DeleteQueue.IfUnused && m.neededBy(named) != nil || m.neededBy(named).GetSubscribers() > 0 || m.isNeededLimiter(q) {
			return coded(errcode.QueueInUse)
		}
		if checked := op.DeleteQueue.CheckedMs; checked != 0 && q.protectedMS > checked {
			return coded("confirmation_needed")
		}
		return m.deleteQueue(q)
	case *fsmpb.Command_PurgeQueue:
		if checked := op.PurgeQueue.CheckedMs; checked != 0 && q.protectedMS > checked {
			return coded("confirmation_needed")
		}
		q.protectedMS = 0
		m.clear(q)
		return m.showQueue(named)
	case *fsmpb.Command_CreateTask:
		return m.createTask(by, q, op.CreateTask)
	case *fsmpb.Command_SendMessage:
		return m.onceForKey(by.id, q, op.SendMessage.IdempotencyKey, func() (*fsmpb.Result, bool) {
			result := m.send(by, q, op.SendMessage.Messages, nil)
			return result, result.GetSend().Stored > 0 || slices.ContainsFunc(result.GetSend().Exceptions, func(e *fsmpb.SendException) bool { return e.Duplicate > 0 })
		})
	case *fsmpb.Command_SignalMessage:
		return m.signalOnce(by, q, op.SignalMessage)
	case *fsmpb.Command_ReceiveMessage:
		return m.receive(by.id, q, op.ReceiveMessage)
	case *fsmpb.Command_DeleteMessage:
		if err := by.lacks(fsmpb.Verb_MANAGE, named); err != nil && op.DeleteMessage.Cancel.GetForce() {
			return err
		}
		m.writeOutput(q, only(op.DeleteMessage.Receipts), op.DeleteMessage.Output)
		if len(op.DeleteMessage.Send) > 0 {
			return m.deleteAndSend(by, q, op.DeleteMessage)
		}
		all := m.deleteAll(q, op.DeleteMessage)
		return unlessBusy(all, &fsmpb.Result{Value: &fsmpb.Result_Delete{Delete: all}})
	case *fsmpb.Command_ReturnMessage:
		return m.onceForKey(by.id, q, op.ReturnMessage.IdempotencyKey, func() (*fsmpb.Result, bool) {
			result, codes := m.returnAll(c.Principal, op.ReturnMessage), map[string]bool{}
			for _, one := range result.GetReturn().GetMessages() {
				codes[one.Error.GetCode()] = true
			}
			return result, codes[""] || codes["busy"] && len(codes) > 1
		})
	case *fsmpb.Command_ChangeVisibility:
		all := m.changeVisibility(by, q, op.ChangeVisibility.Changes)
		return unlessBusy(all, &fsmpb.Result{Value: &fsmpb.Result_ChangeVisibility{ChangeVisibility: all}})
	}
	panic(fmt.Sprintf("the model does not know %T", c.Op))
}

// identify returns the sender of a command, or nil.
func (m *model) identify(p *fsmpb.Principal) *modelCaller {
	if len(p.GetApiKey()) > 0 {
		i := slices.IndexFunc(m.keys, func(k *fsmpb.APIKey) bool { return bytes.Equal(k.Hash, p.ApiKey) })
		if i < 0 || m.keys[i].ExpiresMs != 0 && m.keys[i].ExpiresMs <= m.now || m.keys[i].NoSqs && p.SigningKey == "sqs" {
			return nil
		}
		k := m.keys[i]
		return &modelCaller{id: k.Id, name: cmp.Or(k.Owner, k.Name), can: m.rightsOfKey(k), isKey: true, owner: k.Owner, queues: m.queues}
	}
	if p.GetSubject() != nil {
		if slices.Contains(m.logouts, [2]uint64{p.Family, access.SubjectID(p.Subject)}) {
			return nil
		}
		return m.subject(p.Subject)
	}
	if u := m.user(p); u != nil {
		return &modelCaller{id: u.Id, name: u.Name, can: u.Can, queues: m.queues}
	}
	return nil
}

// user returns the user of a login or a password, or nil.
func (m *model) user(p *fsmpb.Principal) *fsmpb.User {
	u := m.byID(p.GetUser())
	hasLogin := slices.ContainsFunc(u.GetLogins(), func(f *fsmpb.TokenFamily) bool { return f.Id == p.GetFamily() })
	if u == nil || u.Version != p.GetVersion() || p.GetFamily() != 0 && !hasLogin {
		return nil
	}
	return u
}

func (m *model) byID(id uint64) *fsmpb.User {
	for _, u := range m.users {
		if u.Id == id {
			return u
		}
	}
	return nil
}

func (m *model) admins() (n int) {
	for _, u := range m.users {
		if isModelAdmin(u.Can) {
			n++
		}
	}
	return n
}

func isModelAdmin(can []*fsmpb.Right) bool {
	return slices.ContainsFunc(can, func(r *fsmpb.Right) bool { return r.Verb == fsmpb.Verb_ADMIN })
}

func (m *model) register(name string, can []*fsmpb.Right) *fsmpb.User {
	u := &fsmpb.User{Id: m.newID(), Name: name, Version: 1, Can: can, CreatedMs: m.now}
	m.users[name] = u
	return u
}

func (m *model) registerUser(p *fsmpb.Principal, c *fsmpb.RegisterUser) *fsmpb.Result {
	if c.ByAdmin || isModelAdmin(c.Can) {
		if err := m.needsAdmin(p); err != nil {
			return err
		}
	}
	if m.users[c.Name] != nil {
		return coded(errcode.UserExists)
	}
	return showUser(m.register(c.Name, c.Can))
}

func (m *model) needsAdmin(p *fsmpb.Principal) *fsmpb.Result {
	by := m.identify(p)
	if by == nil {
		return coded(errcode.Unauthenticated)
	}
	return by.lacks(fsmpb.Verb_ADMIN, "")
}

func showUser(u *fsmpb.User) *fsmpb.Result {
	return &fsmpb.Result{Value: &fsmpb.Result_User{User: &fsmpb.User{
		Id: u.Id, Name: u.Name, Version: u.Version, Can: u.Can, CreatedMs: u.CreatedMs,
	}}}
}

func (m *model) changePassword(p *fsmpb.Principal) *fsmpb.Result {
	u := m.user(p)
	if u == nil {
		return coded(errcode.UserChanged)
	}
	u.Version++
	u.Logins = nil
	return showUser(u)
}

func (m *model) deleteUser(p *fsmpb.Principal, c *fsmpb.DeleteUser) *fsmpb.Result {
	u, missing := m.user(c.User), errcode.UserChanged
	if c.User == nil {
		if err := m.needsAdmin(p); err != nil {
			return err
		}
		u, missing = m.users[c.Name], errcode.UserNotFound
	}
	switch {
	case u == nil:
		return coded(missing)
	case isModelAdmin(u.Can) && m.admins() == 1:
		return coded(errcode.LastAdmin)
	}
	m.forget(func(l *modelList) bool { return l.id == u.Id })
	for _, k := range slices.Clone(m.keys) {
		if k.Owner == u.Name {
			m.removeKey(k)
		}
	}
	delete(m.users, u.Name)
	return showUser(u)
}

func (m *model) setRights(by *modelCaller, c *fsmpb.SetRights) *fsmpb.Result {
	if err := by.lacks(fsmpb.Verb_ADMIN, ""); err != nil {
		return err
	}
	u := m.users[c.Name]
	switch {
	case u == nil:
		return coded(errcode.UserNotFound)
	case isOutdated(c.IfVersion, versions.OfUser(u)):
		return coded(errcode.SettingsChanged)
	case !isModelAdmin(c.Can) && isModelAdmin(u.Can) && m.admins() == 1:
		return coded(errcode.LastAdmin)
	}
	u.Can = c.Can
	return showUser(u)
}
