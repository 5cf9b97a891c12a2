package access

import (
	"bytes"
	"time"

	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/store"
)

// A login through an issuer writes nothing, so that it works without a leader. Its logout is stored instead,
// until the token has expired. The ID of such a login begins with that time, so the oldest records come first,
// and each logout deletes some of them.

const (
	loginRandomBits = 20
	// logoutMargin keeps a record beyond the expiry of its token, for a node whose clock is behind.
	logoutMargin = time.Hour
	// maxExpiredLogouts is the number of old records that one logout deletes.
	maxExpiredLogouts = 100
)

// SubjectLogin returns the ID for a new login of a subject, whose token expires at a time.
func SubjectLogin(expiresMS int64, random uint64) uint64 {
	return uint64(expiresMS)<<loginRandomBits | random&(1<<loginRandomBits-1)
}

// HasLoggedOut reports whether the login of a subject has ended. get reads the state.
func HasLoggedOut(get func(key []byte) ([]byte, bool), p *fsmpb.Principal) bool {
	if p.Family == 0 { // the token is that of the issuer itself
		return false
	}
	_, ok := get(store.LogoutKey(p.Family, SubjectID(p.Subject)))
	return ok
}

// logOutSubject ends a login of a subject, and no other one.
func (a *Accounts) logOutSubject(subject *fsmpb.Subject, login uint64) *fsmpb.Result {
	if subject == nil || login == 0 {
		return errcode.Rejected(errcode.Invalid)
	}
	var expired [][]byte
	lower, _ := store.Logouts()
	upper := store.LogoutKey(SubjectLogin(max(0, a.Now-logoutMargin.Milliseconds()), 0), 0)
	a.Batch.Scan(lower, upper, func(key, _ []byte) bool {
		expired = append(expired, bytes.Clone(key))
		return len(expired) < maxExpiredLogouts
	})
	for _, key := range expired {
		a.Batch.Delete(key)
	}
	a.Batch.Set(store.LogoutKey(login, SubjectID(subject)), nil)
	return &fsmpb.Result{}
}
