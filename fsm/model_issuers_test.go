package fsm

import (
	"fmt"
	"maps"
	"slices"

	"google.golang.org/protobuf/proto"
	"pgregory.net/rapid"

	"github.com/fastqueue/fastqueue/fsm/access"
	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/versions"
)

// subject returns the caller of a trusted issuer, or nil.
func (m *model) subject(s *fsmpb.Subject) (by *modelCaller) {
	for name, issuer := range m.issuers {
		for _, rule := range issuer.Rules {
			if issuer.Id != s.Issuer || !slices.Contains(s.Rules, rule.Id) {
				continue
			}
			if by == nil {
				by = &modelCaller{id: access.SubjectID(s), name: name + ":" + s.Name, isSubject: true, queues: m.queues}
			}
			by.can = append(by.can, rule.Can...)
		}
	}
	return by
}

func (m *model) putIssuer(by *modelCaller, c *fsmpb.Issuer) *fsmpb.Result {
	if err := by.lacks(fsmpb.Verb_ADMIN, ""); err != nil {
		return err
	}
	next, old := proto.CloneOf(c), m.issuers[c.Name]
	if isOutdated(c.IfVersion, versionOf(old, versions.OfIssuer)) {
		return coded(errcode.SettingsChanged)
	}
	next.IfVersion = ""
	ids := map[string][]uint64{} // of the old rules, by their claims
	claims := func(r *fsmpb.IssuerRule) string { return string(encode(&fsmpb.IssuerRule{Claims: r.Claims})) }
	if old != nil && old.Url == c.Url && old.Audience == c.Audience {
		if next.Id = old.Id; c.ClientSecret == nil {
			next.ClientSecret = old.ClientSecret
		}
		for _, r := range old.Rules {
			ids[claims(r)] = append(ids[claims(r)], r.Id)
		}
	} else {
		next.Id = m.newID()
	}
	for _, r := range next.Rules {
		if left := ids[claims(r)]; len(left) > 0 {
			r.Id, ids[claims(r)] = left[0], left[1:]
		} else {
			r.Id = m.newID()
		}
	}
	if m.issuers == nil {
		m.issuers = map[string]*fsmpb.Issuer{}
	}
	m.issuers[c.Name] = next
	return &fsmpb.Result{Value: &fsmpb.Result_Issuer{Issuer: next}}
}

func (m *model) deleteIssuer(by *modelCaller, name string) *fsmpb.Result {
	if err := by.lacks(fsmpb.Verb_ADMIN, ""); err != nil {
		return err
	}
	if m.issuers[name] == nil {
		return coded(errcode.IssuerNotFound)
	}
	delete(m.issuers, name)
	return &fsmpb.Result{}
}

func (s *speaker) issuerCommand(t *rapid.T) *fsmpb.Command {
	c, name := &fsmpb.Command{Principal: s.principal(t)}, one(t, "issuer", []string{"x", "x", "w"})
	if draw(t, "delete issuer", 0, 5) == 5 {
		c.Op = &fsmpb.Command_DeleteIssuer{DeleteIssuer: &fsmpb.DeleteIssuer{Name: name}}
		return c
	}
	issuer := &fsmpb.Issuer{Name: name, Url: one(t, "url", []string{"u", "u", "u", "v"}), Audience: one(t, "audience", []string{"a", "a", "a", "b"})}
	if rapid.Bool().Draw(t, "with secret") {
		issuer.ClientSecret = new(one(t, "secret", []string{"", "s"}))
	}
	for range draw(t, "rules", 1, 3) {
		issuer.Rules = append(issuer.Rules, &fsmpb.IssuerRule{Claims: []*fsmpb.Tag{{Name: "groups", Value: one(t, "group", []string{"g", "h"})}}, Can: s.rights(t)})
	}
	issuer.IfVersion = s.ifVersion(t, versionOf(s.model.issuers[name], versions.OfIssuer))
	c.Op = &fsmpb.Command_PutIssuer{PutIssuer: issuer}
	return c
}

// subject returns a new subject of a current issuer, or an earlier one whose rules may be gone.
func (s *speaker) subject(t *rapid.T) *fsmpb.Principal {
	if len(s.subjects) == 0 || rapid.Bool().Draw(t, "new subject") {
		issuer := s.model.issuers[one(t, "of issuer", slices.Sorted(maps.Keys(s.model.issuers)))]
		id := fmt.Sprint("s", draw(t, "subject", 0, 1))
		subject := &fsmpb.Subject{Issuer: issuer.Id, Id: id, Name: id}
		for _, r := range issuer.Rules[draw(t, "first rule", 0, len(issuer.Rules)-1):] {
			subject.Rules = append(subject.Rules, r.Id)
		}
		s.subjects = append(s.subjects, subject)
	}
	return loginOf(latest(t, "which subject", s.subjects))
}

// loginOf gives a subject one login for each number of rules. These logins outlast every test.
func loginOf(subject *fsmpb.Subject) *fsmpb.Principal {
	return &fsmpb.Principal{Subject: subject, Family: access.SubjectLogin(1<<43, uint64(len(subject.Rules)))}
}
