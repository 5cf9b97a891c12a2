package access

import (
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"

	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/internal/codec"
	"github.com/fastqueue/fastqueue/fsm/internal/txn"
	"github.com/fastqueue/fastqueue/fsm/limits"
	"github.com/fastqueue/fastqueue/fsm/rights"
	"github.com/fastqueue/fastqueue/fsm/store"
	"github.com/fastqueue/fastqueue/fsm/versions"
)

// A trusted issuer signs tokens for programs and people that have no record here. A node checks such a token, and names the rules that
// its claims match. The state machine gives the subject what these rules allow now, so a removed rule ends its rights at once.

// SubjectID returns the ID under which a subject has sessions, idempotency keys and messages. It is a hash, so the first request of a
// subject needs no registration. The IDs of users and API keys never reach its highest bit.
func SubjectID(s *fsmpb.Subject) uint64 {
	sum := sha256.Sum256(append(binary.BigEndian.AppendUint64(nil, s.Issuer), s.Id...))
	return binary.BigEndian.Uint64(sum[:])>>2 | FirstSubjectID
}

// FirstSubjectID is the lowest ID of a subject. Those of users and API keys are lower.
const FirstSubjectID = 1 << 62

// SubjectCaller returns the subject of a principal, or an error if none of its rules exists.
func SubjectCaller(all *fsmpb.IssuerList, keys *fsmpb.Keys, p *fsmpb.Principal) (Caller, *fsmpb.Error) {
	var c Caller
	for _, issuer := range all.GetIssuers() {
		for _, rule := range issuer.Rules {
			if issuer.Id == p.Subject.Issuer && slices.Contains(p.Subject.Rules, rule.Id) {
				c.Issuer, c.Can = issuer.Name, append(c.Can, rule.Can...)
			}
		}
	}
	if c.Issuer == "" || !IsSigned(keys, p) {
		return Caller{}, errcode.Reject(errcode.NoRule)
	}
	c.ID, c.Name = SubjectID(p.Subject), c.Issuer+":"+p.Subject.Name
	return c, nil
}

// LoadIssuers reads the trusted issuers from the store.
func (a *Accounts) LoadIssuers(r txn.Scanner) error {
	a.Issuers = &fsmpb.IssuerList{}
	if v, ok := r.Get(store.IssuersKey()); ok {
		if err := codec.Decode(v, a.Issuers); err != nil {
			return fmt.Errorf("trusted issuers: %w", err)
		}
	}
	return nil
}

// saveIssuers replaces the list, because other goroutines read the old one.
func (a *Accounts) saveIssuers(all []*fsmpb.Issuer) {
	a.Issuers = &fsmpb.IssuerList{Issuers: all}
	a.Batch.Set(store.IssuersKey(), a.Encode(a.Issuers))
}

func (a *Accounts) issuerNamed(name string) (int, bool) {
	return slices.BinarySearchFunc(a.Issuers.Issuers, name, func(i *fsmpb.Issuer, name string) int { return strings.Compare(i.Name, name) })
}

// Issuer returns the trusted issuer with a name, or nil.
func (a *Accounts) Issuer(name string) *fsmpb.Issuer {
	if i, found := a.issuerNamed(name); found {
		return a.Issuers.Issuers[i]
	}
	return nil
}

// ApplyPutIssuer creates or replaces a trusted issuer. A rule with unchanged claims keeps its ID.
func (a *Accounts) ApplyPutIssuer(c *fsmpb.Issuer) *fsmpb.Result {
	isWrong := func(r *fsmpb.IssuerRule) bool { return len(r.Claims) == 0 || !rights.AreValid(r.Can, false) }
	if c.Name == "" || c.Url == "" || c.Audience == "" || len(c.Rules) > limits.MaxIssuerRules || slices.ContainsFunc(c.Rules, isWrong) {
		return errcode.Rejected(errcode.Invalid)
	}
	all, old := slices.Clone(a.Issuers.Issuers), &fsmpb.Issuer{}
	i, found := a.issuerNamed(c.Name)
	version := versions.None
	if found {
		old, version = all[i], versions.OfIssuer(all[i])
		all = slices.Delete(all, i, i+1)
	}
	if err := versions.Check(c.IfVersion, version); err != nil {
		return &fsmpb.Result{Error: err}
	}
	c.IfVersion = "" // the command becomes the record
	if len(all) >= limits.MaxIssuers {
		return errcode.RejectedAtLimit(errcode.TooManyIssuers, len(all), limits.MaxIssuers)
	}
	if old.Url != c.Url || old.Audience != c.Audience || old.Kubernetes != c.Kubernetes { // its subjects are not the old ones
		old = &fsmpb.Issuer{Id: a.NewID()}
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
			rule.Id = a.NewID()
		}
	}
	a.saveIssuers(slices.Insert(all, i, c))
	return &fsmpb.Result{Value: &fsmpb.Result_Issuer{Issuer: c}}
}

func sameClaims(a, b *fsmpb.IssuerRule) bool {
	return slices.EqualFunc(a.Claims, b.Claims, func(a, b *fsmpb.Tag) bool { return proto.Equal(a, b) })
}

// ApplyDeleteIssuer deletes a trusted issuer, which ends the rights of its subjects.
func (a *Accounts) ApplyDeleteIssuer(c *fsmpb.DeleteIssuer) *fsmpb.Result {
	i, found := a.issuerNamed(c.Name)
	if !found {
		return errcode.Rejected(errcode.IssuerNotFound)
	}
	a.saveIssuers(slices.Delete(slices.Clone(a.Issuers.Issuers), i, i+1))
	return &fsmpb.Result{}
}
