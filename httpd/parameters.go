package httpd

import (
	"context"
	"maps"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/fastqueue/fastqueue/fsm"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/httpd/internal/apierror"
	"github.com/fastqueue/fastqueue/httpd/internal/decode"
)

// Values of ?consistency.
const (
	linearizable = "linearizable" // the default: sees every write that was acknowledged before the read
	stale        = "stale"        // reads the state of this node, which may be old
)

// reader runs a query.
type reader func(ctx context.Context, q *fsmpb.Query) (*fsmpb.QueryResult, error)

// reader returns the method for the consistency that the request asks for.
func (r *request) reader(p parameters) (reader, error) {
	if !p.Has("consistency") {
		return r.caller.Read, nil
	}
	switch p.Get("consistency") {
	case linearizable:
		return r.caller.Read, nil
	case stale:
		return r.caller.ReadStale, nil
	}
	return nil, apierror.Invalid("consistency", "be %s (the default) or %s, which reads this node without asking the leader", linearizable, stale)
}

// parameters is the query string of a URL.
type parameters struct{ url.Values }

// parameters parses the query string. It rejects unknown names, because a misspelled limit would
// otherwise return the whole list.
func (r *request) parameters(known ...string) (parameters, error) {
	values, err := url.ParseQuery(r.http.URL.RawQuery)
	if err != nil {
		return parameters{}, &fsm.Error{Code: fsm.CodeInvalid, Detail: "The part of the URL behind the question mark can't be read: " + decode.Clip(err.Error()) + "."}
	}
	for _, name := range slices.Sorted(maps.Keys(values)) { // sorted, so that the error is always the same
		switch {
		case len(known) == 0:
			return parameters{}, apierror.Invalid(strconv.Quote(decode.Clip(name)), "not be given, because this request has no parameters")
		case !slices.Contains(known, name):
			return parameters{}, &fsm.Error{Code: fsm.CodeInvalid, Detail: strconv.Quote(decode.Clip(name)) + " is not a parameter of this request; it has " + strings.Join(known, ", ") + "."}
		case len(values[name]) > 1:
			return parameters{}, apierror.Invalid(name, "be given only once")
		case !utf8.ValidString(values.Get(name)):
			return parameters{}, apierror.Invalid(name, "be valid UTF-8")
		}
	}
	return parameters{values}, nil
}
