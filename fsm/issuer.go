package fsm

import (
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/store"
)

// A trusted issuer signs tokens for programs and people that have no record here. A node checks such a token, and names the rules that
// its claims match. The state machine gives the subject what these rules allow now, so a removed rule ends its rights at once.

// SubjectID returns the ID under which a subject has sessions, idempotency keys and messages. It is a hash, so the first request of a
// subject needs no registration. The IDs of users and API keys never reach its highest bit.
func SubjectID(s *fsmpb.Subject) uint64 {
	sum := sha256.Sum256(append(binary.BigEndian.AppendUint64(nil, s.Issuer), s.Id...))
	return binary.BigEndian.Uint64(sum[:])>>2 | firstSubjectID
}

const firstSubjectID = 1 << 62

// subjectCaller returns the subject of a principal, or an error if none of its rules exists.
func subjectCaller(all *fsmpb.IssuerList, keys *fsmpb.Keys, p *fsmpb.Principal) (caller, *fsmpb.Error) {
	var c caller
	for _, issuer := range all.GetIssuers() {
		for _, rule := range issuer.Rules {
			if issuer.Id == p.Subject.Issuer && slices.Contains(p.Subject.Rules, rule.Id) {
				c.issuer, c.can = issuer.Name, append(c.can, rule.Can...)
			}
		}
	}
	if c.issuer == "" || !isSigned(keys, p) {
		return caller{}, reject(CodeNoRule)
	}
	c.id, c.name = SubjectID(p.Subject), c.issuer+":"+p.Subject.Name
	return c, nil
}

func (s *accounts) loadIssuers(r scanner) error {
	s.issuers = &fsmpb.IssuerList{}
	if v, ok := r.Get(store.IssuersKey()); ok {
		if err := decode(v, s.issuers); err != nil {
			return fmt.Errorf("trusted issuers: %w", err)
		}
	}
	return nil
}

// saveIssuers replaces the list, because other goroutines read the old one.
func (s *accounts) saveIssuers(all []*fsmpb.Issuer) {
	s.issuers = &fsmpb.IssuerList{Issuers: all}
	s.batch.Set(store.IssuersKey(), s.encode(s.issuers))
}

func (s *accounts) issuerNamed(name string) (int, bool) {
	return slices.BinarySearchFunc(s.issuers.Issuers, name, func(i *fsmpb.Issuer, name string) int { return strings.Compare(i.Name, name) })
}

func (s *accounts) applyPutIssuer(c *fsmpb.Issuer) *fsmpb.Result {
	isWrong := func(r *fsmpb.IssuerRule) bool { return len(r.Claims) == 0 || !areRights(r.Can, false) }
	if c.Name == "" || c.Url == "" || c.Audience == "" || len(c.Rules) > MaxIssuerRules || slices.ContainsFunc(c.Rules, isWrong) {
		return rejected(CodeInvalid)
	}
	all, old := slices.Clone(s.issuers.Issuers), &fsmpb.Issuer{}
	i, found := s.issuerNamed(c.Name)
	if found {
		old = all[i]
		all = slices.Delete(all, i, i+1)
	}
	if len(all) >= MaxIssuers {
		return limitReached(CodeTooManyIssuers, len(all), MaxIssuers)
	}
	if old.Url != c.Url || old.Audience != c.Audience || old.Kubernetes != c.Kubernetes { // its subjects are not the old ones
		old = &fsmpb.Issuer{Id: s.newID()}
	}
	if c.Id = old.Id; c.ClientSecret == nil {
		c.ClientSecret = old.ClientSecret
	}
	unused := slices.Clone(old.Rules)
	for _, rule := range c.Rules {
		if j := slices.IndexFunc(unused, func(r *fsmpb.IssuerRule) bool { return sameClaims(r, rule) }); j >= 0 {
			rule.Id = unused[j].Id
			unused = slices.Delete(unused, j, j+1)
		} else {
			rule.Id = s.newID()
		}
	}
	s.saveIssuers(slices.Insert(all, i, c))
	return &fsmpb.Result{Value: &fsmpb.Result_Issuer{Issuer: c}}
}

func sameClaims(a, b *fsmpb.IssuerRule) bool {
	return slices.EqualFunc(a.Claims, b.Claims, func(a, b *fsmpb.Tag) bool { return proto.Equal(a, b) })
}

func (s *accounts) applyDeleteIssuer(c *fsmpb.DeleteIssuer) *fsmpb.Result {
	i, found := s.issuerNamed(c.Name)
	if !found {
		return rejected(CodeIssuerNotFound)
	}
	s.saveIssuers(slices.Delete(slices.Clone(s.issuers.Issuers), i, i+1))
	return &fsmpb.Result{}
}
