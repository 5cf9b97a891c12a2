package fsm

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/fastqueue/fastqueue/fsm/access"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/rights"
)

// This file has the scenario commands for users, logins, rights, API keys, join tokens and the level.

// levelCommand raises the level, or as the first command of a file starts the cluster below MaxLevel.
func (s *scenario) levelCommand(verb, text string) string {
	level, err := strconv.ParseUint(text, 10, 32)
	if err != nil || verb == "start-at-level" && len(s.logs) > 1 {
		s.t.Fatalf("%s %s needs a number, and only the first command can start the cluster", verb, text)
	}
	if verb == "raise-level" {
		return s.outcomeOf(&fsmpb.Command{Op: &fsmpb.Command_RaiseLevel{RaiseLevel: &fsmpb.RaiseLevel{Level: uint32(level)}}})
	}
	*s = *newScenarioAt(s.t, uint32(level))
	return "ok\n"
}

func (s *scenario) user(name string) *fsmpb.Principal {
	v := s.fsm.View()
	defer v.Close()
	u := v.User(name)
	if u == nil {
		return &fsmpb.Principal{User: 999, Version: 1}
	}
	return &fsmpb.Principal{Name: u.Name, User: u.Id, Version: u.Version}
}

func (s *scenario) userCommand(verb string, args []string, a arguments) string {
	switch verb {
	case "register":
		return s.outcome(&fsmpb.Command{Op: &fsmpb.Command_RegisterUser{RegisterUser: &fsmpb.RegisterUser{
			Name: args[0], PasswordHash: "h", ByAdmin: a.options["by-admin"] == "true", Can: s.rights(a, "manage:*"),
		}}})
	case "change-password":
		return s.outcome(&fsmpb.Command{Op: &fsmpb.Command_ChangePassword{ChangePassword: &fsmpb.ChangePassword{User: s.user(args[0]), PasswordHash: "h2"}}})
	case "remove-user":
		return s.outcome(&fsmpb.Command{Op: &fsmpb.Command_DeleteUser{DeleteUser: &fsmpb.DeleteUser{Name: args[0]}}})
	case "delete-user":
		return s.outcome(&fsmpb.Command{Op: &fsmpb.Command_DeleteUser{DeleteUser: &fsmpb.DeleteUser{User: s.user(args[0])}}})
	case "login":
		return s.tokens(&fsmpb.Command{Op: &fsmpb.Command_Login{Login: &fsmpb.Login{User: s.user(args[0])}}})
	case "logout":
		if strings.Contains(args[0], "@") {
			p := s.principal(args[0])
			return s.outcomeOf(&fsmpb.Command{Principal: p, Op: &fsmpb.Command_Logout{Logout: &fsmpb.Logout{Family: p.Family, OfSubject: true}}})
		}
		f := s.families[s.index(args[0], "f", len(s.families))]
		return s.outcome(&fsmpb.Command{Op: &fsmpb.Command_Logout{Logout: &fsmpb.Logout{User: f.User, Family: f.Id}}})
	case "set-rights":
		return s.outcome(&fsmpb.Command{Op: &fsmpb.Command_SetRights{SetRights: &fsmpb.SetRights{Name: args[0], Can: s.rights(a, ""), IfVersion: s.ifVersion(a)}}})
	case "reset-password":
		return s.outcome(&fsmpb.Command{Op: &fsmpb.Command_ResetPassword{ResetPassword: &fsmpb.ResetPassword{
			Name: args[0], PasswordHash: "h3", Local: a.options["local"] == "true",
		}}})
	case "put-issuer": // NAME GROUP/RIGHTS... has a rule for each group
		issuer := &fsmpb.Issuer{Name: args[0], Url: cmp.Or(a.options["url"], "u"), Audience: "a", IfVersion: s.ifVersion(a)}
		for _, rule := range args[1:] {
			group, can, _ := strings.Cut(rule, "/")
			rights := s.rights(arguments{options: map[string]string{"can": can}}, "")
			issuer.Rules = append(issuer.Rules, &fsmpb.IssuerRule{Claims: []*fsmpb.Tag{{Name: "groups", Value: group}}, Can: rights})
		}
		return s.outcome(&fsmpb.Command{Op: &fsmpb.Command_PutIssuer{PutIssuer: issuer}})
	case "delete-issuer":
		return s.outcome(&fsmpb.Command{Op: &fsmpb.Command_DeleteIssuer{DeleteIssuer: &fsmpb.DeleteIssuer{Name: args[0]}}})
	case "create-api-key":
		return s.createAPIKey(args[0], a)
	case "delete-api-key":
		return s.outcome(&fsmpb.Command{Op: &fsmpb.Command_DeleteApiKey{DeleteApiKey: &fsmpb.DeleteAPIKey{Id: s.keyID(args[0])}}})
	case "update-api-key":
		c := &fsmpb.UpdateAPIKey{Id: s.keyID(args[0]), Can: s.rights(a, ""), NoSqs: a.options["sqs"] == "false", IfVersion: s.ifVersion(a)}
		if _, ok := a.options["days"]; ok {
			c.ExpiresInDays = proto.Uint32(uint32(s.number(a, "days", 0)))
		}
		return s.outcome(&fsmpb.Command{Op: &fsmpb.Command_UpdateApiKey{UpdateApiKey: c}})
	case "find-api-key":
		if r := s.fsm.Query(&fsmpb.Query{Op: &fsmpb.Query_FindApiKey{FindApiKey: &fsmpb.FindAPIKey{Id: s.keyID(args[0])}}}); r.Error != nil {
			return errorLine(r.Error)
		}
		return "found\n"
	case "use":
		return s.outcome(&fsmpb.Command{Op: &fsmpb.Command_RecordKeyUse{RecordKeyUse: &fsmpb.RecordKeyUse{Id: s.keyID(args[0])}}})
	case "put-join-key":
		return s.outcome(&fsmpb.Command{Op: &fsmpb.Command_PutJoinKey{PutJoinKey: &fsmpb.PutJoinKey{
			JoinKey: &fsmpb.JoinKey{Id: args[0], Key: []byte("key of " + args[0])}, ExpiresInS: uint32(s.number(a, "expires", 0)),
		}}})
	case "pause-cluster", "resume-cluster":
		return s.outcome(pauseCluster(nil, verb == "pause-cluster"))
	case "rotate-keys":
		return s.outcome(&fsmpb.Command{Op: &fsmpb.Command_RotateKeys{RotateKeys: &fsmpb.RotateKeys{
			SigningKey: &fsmpb.SigningKey{Id: args[0], Secret: []byte("secret")}, JoinKey: &fsmpb.JoinKey{Id: args[0], Key: []byte("key")},
		}}})
	case "remove-join-key":
		return s.outcome(&fsmpb.Command{Op: &fsmpb.Command_RemoveJoinKey{RemoveJoinKey: &fsmpb.RemoveJoinKey{Id: args[0]}}})
	case "authorize":
		return s.outcome(&fsmpb.Command{Op: &fsmpb.Command_Authorize{Authorize: &fsmpb.Authorize{
			Right: s.rights(a, "admin")[0], Action: args[0], Target: args[1],
		}}})
	case "put-member":
		return s.outcomeOf(&fsmpb.Command{Op: &fsmpb.Command_PutMember{PutMember: &fsmpb.PutMember{Member: &fsmpb.Member{
			Id: args[0], HttpAddress: a.options["address"],
		}}}})
	case "remove-member":
		return s.outcomeOf(&fsmpb.Command{Op: &fsmpb.Command_RemoveMember{RemoveMember: &fsmpb.RemoveMember{Id: args[0]}}})
	case "lead":
		return s.outcomeOf(&fsmpb.Command{Op: &fsmpb.Command_Tick{Tick: &fsmpb.Tick{Leader: args[0]}}})
	case "list-users", "list-api-keys", "list-join-keys", "check", "audit":
		return s.query(verb, a)
	case "refresh":
		f := s.families[s.index(args[0], "f", len(s.families))]
		return s.tokens(&fsmpb.Command{Op: &fsmpb.Command_RefreshToken{RefreshToken: &fsmpb.RefreshToken{
			User: f.User, Family: f.Id, Generation: s.number(a, "generation", 1),
		}}})
	}
	s.t.Fatalf("unknown command %q", verb)
	return ""
}

// rights reads the option can, such as can=send:emails,look:*.
func (s *scenario) rights(a arguments, otherwise string) (can []*fsmpb.Right) {
	list, ok := a.options["can"]
	if !ok {
		list = otherwise
	}
	for text := range strings.SplitSeq(list, ",") {
		if r, ok := rights.Parse(strings.Replace(text, ":", " ", 1)); ok {
			can = append(can, r)
		} else if text != "" {
			s.t.Fatalf("%q is no right", text)
		}
	}
	return can
}

func rightTexts(can []*fsmpb.Right) string {
	texts := make([]string, len(can))
	for i, r := range can {
		texts[i] = rights.Text(r)
	}
	return strings.Join(texts, ", ")
}

// keyID returns the ID of k1 or another key, or one that does not exist.
func (s *scenario) keyID(name string) uint64 {
	if i, err := strconv.Atoi(strings.TrimPrefix(name, "k")); err == nil && i <= len(s.keys) {
		return s.keys[i-1].Id
	}
	return 999
}

func (s *scenario) tokens(c *fsmpb.Command) string {
	r := s.apply(c)
	if r.Error != nil {
		return errorLine(r.Error)
	}
	f := r.GetFamily()
	for i, known := range s.families {
		if known.Id == f.Id {
			return fmt.Sprintf("f%d generation=%d issued=%s ago\n", i+1, f.Generation, time.Duration(s.now-f.RotatedMs)*time.Millisecond)
		}
	}
	s.families = append(s.families, f)
	return fmt.Sprintf("f%d generation=%d\n", len(s.families), f.Generation)
}

// repeat runs a line several times, with the number in place of %, and returns the last result.
func (s *scenario) repeat(times, line string) (answer string) {
	n, err := strconv.Atoi(times)
	if err != nil {
		s.t.Fatalf("repeat 0..%s: %v", times, err)
	}
	for i := range n {
		answer = s.command(strings.ReplaceAll(line, "%", strconv.Itoa(i)))
	}
	return answer
}

// index finds the number in a name like f1, counted from 0.
func (s *scenario) index(name, letter string, present int) int {
	n, err := strconv.Atoi(strings.TrimPrefix(name, letter))
	if err != nil || !strings.HasPrefix(name, letter) || n < 1 || n > present {
		s.t.Fatalf("there is no %q", name)
	}
	return n - 1
}

// principal returns the principal for a name: f1 is the first access token of the first login, k1
// the first API key, sqs:k1 its SQS credential, and a user name a current token of that user.
func (s *scenario) principal(name string) *fsmpb.Principal {
	if key, ok := strings.CutPrefix(name, "sqs:"); ok {
		return access.SQSPrincipal(s.principal(key).ApiKey)
	}
	if subject, hour, ok := strings.Cut(name, "/"); ok && strings.Contains(subject, "@") { // a login that expires at this hour
		p, n := s.principal(subject), s.index(hour, "h", 1_000)+1
		p.Family = access.SubjectLogin(int64(n)*3_600_000, 0)
		return p
	}
	if id, groups, ok := strings.Cut(name, "@"); ok {
		return s.subject(name, id, strings.Split(groups, ","))
	}
	if _, err := strconv.Atoi(name[1:]); err != nil {
		return s.user(name)
	}
	if name[0] == 'k' {
		hash := s.hashOfKey(s.index(name, "k", len(s.keys)))
		return &fsmpb.Principal{ApiKey: hash}
	}
	f := s.families[s.index(name, "f", len(s.families))]
	return &fsmpb.Principal{Name: f.UserName, User: f.User, Version: f.UserVersion, Family: f.Id}
}

func (s *scenario) hashOfKey(i int) []byte {
	sum := sha256.Sum256([]byte(strconv.Itoa(i)))
	return sum[:]
}

func (s *scenario) createAPIKey(name string, a arguments) string {
	r := s.apply(&fsmpb.Command{Principal: s.caller, Op: &fsmpb.Command_CreateApiKey{CreateApiKey: &fsmpb.CreateAPIKey{
		Name: name, Hash: s.hashOfKey(len(s.keys)), Hint: "fqk_hint", ExpiresInDays: uint32(s.number(a, "days", 0)), Can: s.rights(a, "manage:*"),
		NoSqs: a.options["sqs"] == "false",
	}}})
	if r.Error != nil {
		return errorLine(r.Error)
	}
	s.keys = append(s.keys, r.GetApiKey())
	return s.describeKey(r.GetApiKey())
}

func (s *scenario) describeKey(k *fsmpb.APIKey) string {
	name := "a key of no create-api-key"
	for i, known := range s.keys {
		if known.Id == k.Id {
			name = fmt.Sprintf("k%d", i+1)
		}
	}
	if k.Owner != "" {
		name += " of " + k.Owner + ":"
	}
	if k.NoSqs {
		name += " without SQS"
	}
	if len(k.Hash) > 0 {
		name += " SHOWS ITS HASH"
	}
	return fmt.Sprintf("%s %s by %s can %s, created=%s expires=%s used=%s\n", name, k.Name, k.CreatedBy, rightTexts(k.Can), s.ago(k.CreatedMs), s.ago(k.ExpiresMs), s.ago(k.LastUsedMs))
}

func (s *scenario) describeAudit(r *fsmpb.AuditRecord) string {
	line := fmt.Sprintf("%d %s: %s %s %s", r.Id, s.ago(r.TimeMs), cmp.Or(r.By, "the cluster"), r.Action, r.Target)
	if r.TargetKey != 0 {
		line += fmt.Sprintf(" k%d", 1+slices.IndexFunc(s.keys, func(k *fsmpb.APIKey) bool { return k.Id == r.TargetKey }))
	}
	for _, change := range r.Changes {
		line += " " + change
	}
	for _, job := range r.Jobs {
		line += fmt.Sprintf(" m%d", job)
	}
	if r.ApiKey != 0 {
		line += " with an API key"
	}
	if r.Messages > 0 {
		line += fmt.Sprintf(", %d messages", r.Messages)
	}
	if r.Count > 1 {
		line += fmt.Sprintf(", %d times", r.Count)
	}
	if r.Error != "" {
		line += ", error " + r.Error
	}
	return strings.TrimSpace(line) + "\n"
}

// ago formats a time relative to now.
func (s *scenario) ago(ms int64) string {
	switch d := time.Duration(s.now-ms) * time.Millisecond; {
	case ms == 0:
		return "never"
	case d < 0:
		return "in " + (-d).String()
	default:
		return d.String() + " ago"
	}
}

func (s *scenario) query(verb string, a arguments) string {
	q := &fsmpb.Query{Principal: s.caller}
	limit := uint32(s.number(a, "limit", 1000))
	switch verb {
	case "list-users":
		q.Op = &fsmpb.Query_ListUsers{ListUsers: &fsmpb.ListUsers{After: a.options["after"], Limit: limit}}
	case "list-api-keys":
		l := &fsmpb.ListAPIKeys{CreatedBy: a.options["by"], Limit: limit}
		if after, ok := a.options["after"]; ok {
			l.After = s.keys[s.index(after, "k", len(s.keys))].Id
		}
		q.Op = &fsmpb.Query_ListApiKeys{ListApiKeys: l}
	case "list-join-keys":
		q.Op = &fsmpb.Query_ListJoinKeys{ListJoinKeys: &fsmpb.ListJoinKeys{}}
	case "audit":
		q.Op = &fsmpb.Query_ListAudit{ListAudit: &fsmpb.ListAudit{
			After: s.number(a, "after", 0), Limit: limit, By: a.options["by"], Queue: a.options["queue"],
		}}
	case "check":
		check := &fsmpb.CheckPrincipal{Admins: true}
		if can := s.rights(a, ""); len(can) > 0 {
			check.Right = can[0]
		}
		q.Op = &fsmpb.Query_CheckPrincipal{CheckPrincipal: check}
	}
	r := s.fsm.Query(q)
	if r.Error != nil {
		return errorLine(r.Error)
	}
	return s.describe(r)
}

func (s *scenario) describe(r *fsmpb.QueryResult) string {
	var out strings.Builder
	more := r.GetUsers().GetMore() || r.GetApiKeys().GetMore() || r.GetAudit().GetMore()
	for _, record := range r.GetAudit().GetRecords() {
		out.WriteString(s.describeAudit(record))
	}
	for _, u := range r.GetUsers().GetUsers() {
		fmt.Fprintf(&out, "%s can %s, created=%s%s\n", u.Name, rightTexts(u.Can), s.ago(u.CreatedMs), u.PasswordHash)
	}
	if c := r.GetCaller(); c != nil {
		fmt.Fprintf(&out, "%s can %s, admins=%s\n", c.Name, rightTexts(c.Can), strings.Join(c.Admins, ","))
	}
	for _, k := range r.GetApiKeys().GetApiKeys() {
		out.WriteString(s.describeKey(k))
	}
	for _, k := range r.GetJoinKeys().GetJoinKeys() {
		fmt.Fprintf(&out, "%s created=%s%s\n", k.Id, s.ago(k.CreatedMs), k.Key)
	}
	if out.Len() == 0 {
		return "nothing\n"
	}
	if more {
		out.WriteString("and more\n")
	}
	return out.String()
}

// subject returns the subject of ID@GROUP,GROUP with the rules that the first issuer had at its first use, as on a stream.
func (s *scenario) subject(name, id string, groups []string) *fsmpb.Principal {
	if s.subjects[name] == nil {
		issuer := s.fsm.published.Issuers.Load().Issuers[0]
		subject := &fsmpb.Subject{Issuer: issuer.Id, Id: id, Name: id}
		for _, rule := range issuer.Rules {
			if slices.Contains(groups, rule.Claims[0].Value) {
				subject.Rules = append(subject.Rules, rule.Id)
			}
		}
		if s.subjects == nil {
			s.subjects = map[string]*fsmpb.Subject{}
		}
		s.subjects[name] = subject
	}
	return &fsmpb.Principal{Subject: s.subjects[name]}
}
