package httpd

import (
	"net/http"
	"slices"
	"strings"

	"github.com/fastqueue/fastqueue/auth"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/rights"
	"github.com/fastqueue/fastqueue/httpd/console"
	"github.com/fastqueue/fastqueue/httpd/internal/api"
	"github.com/fastqueue/fastqueue/httpd/internal/quota"
)

// reservedRequests is below the spare connections of package port, which health checks need, too.
const reservedRequests = 64

// reserve lets admins and /metrics read from a node that other callers have filled, so that an
// operator can find and stop those callers. Small writes need no quota at all.
type reserve struct{ reads, responses *quota.Quota }

func newReserve(l Limits) reserve {
	return reserve{reads: quota.New(reservedRequests), responses: quota.New(l.ResponseBytes / 8)}
}

// mayUseReserve reports whether a request for which the quotas had no room can use the reserve.
// The reserve protects from others, so it does not raise the limit of a caller who is alone.
func mayUseReserve(r *api.Request, full ...*quota.Quota) bool {
	hasOthers := func(q *quota.Quota) bool { return q.HasOthers(r.Caller.ID) }
	switch {
	case r.HTTP.URL.Path == api.MetricsPath:
		return true
	case r.Caller.ID == 0, r.Caller.Method == auth.ByAPIKey: // no API key is an admin
		return false
	case !slices.ContainsFunc(full, hasOthers):
		return false
	}
	check := &fsmpb.Query_CheckPrincipal{CheckPrincipal: &fsmpb.CheckPrincipal{}}
	found, err := r.Caller.ReadStale(r.Ctx, &fsmpb.Query{Op: check})
	return err == nil && rights.Allows(found.GetCaller().GetCan(), fsmpb.Verb_ADMIN, "")
}

// beginRead is Polls.Begin with the reserve. The caller must release the result.
func (s *Server) beginRead(r *api.Request) (quota.Holding, error) {
	from := s.polls.Quota
	if err := s.polls.Begin(r); err != nil {
		from = s.reserve.reads
		if !mayUseReserve(r, s.polls.Quota, s.polls.Connections) || !from.TryTake(r.Caller.ID, 1) {
			return quota.Holding{}, err
		}
	}
	return quota.Holding{Quota: from, User: r.Caller.ID, N: 1}, nil
}

// holdReadResponse takes n bytes for the response to a read, from the reserve if necessary.
func (s *Server) holdReadResponse(r *api.Request, n int64) error {
	err := s.responses.Reserve(r.Ctx, r.Caller.ID, &r.Held, n)
	if err == nil || !mayUseReserve(r, s.responses.Small, s.responses.Large) {
		return err
	}
	from := s.reserve.responses
	r.Held.Holding = quota.Holding{Quota: from, User: r.Caller.ID}
	if !r.Held.Grow(min(n, from.MaxPerUser())) {
		return err
	}
	return nil
}

// operatorPaths are the prefixes of the routes with which an operator finds and stops a caller.
var operatorPaths = []string{api.MetricsPath, "/v1/auth/", "/v1/cluster", "/v1/quotas", console.Path}

// admitOperators returns the handler for a node whose connections are all busy. A limited number
// of requests for operatorPaths reach all, and the others go to full. The caller is not known yet,
// so the paths share that number as users would.
func admitOperators(all, full http.Handler) http.Handler {
	places := quota.New(reservedRequests)
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		matches := func(prefix string) bool { return strings.HasPrefix(r.URL.Path, prefix) }
		i := slices.IndexFunc(operatorPaths, matches)
		if i < 0 || !places.TryTake(uint64(i), 1) {
			full.ServeHTTP(w, r)
			return
		}
		defer places.Release(uint64(i), 1)
		all.ServeHTTP(w, r)
	})
}
