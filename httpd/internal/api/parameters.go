package api

import (
	"context"
	"maps"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/httpd/internal/apierror"
	"github.com/fastqueue/fastqueue/httpd/internal/decode"
)

// Values of ?consistency.
const (
	Linearizable = "linearizable" // the default: sees every write that was acknowledged before the read
	Stale        = "stale"        // reads the state of this node, which may be old
)

// Reader runs a query.
type Reader func(ctx context.Context, q *fsmpb.Query) (*fsmpb.QueryResult, error)

// Reader returns the method for the consistency that the request asks for.
func (r *Request) Reader(p Parameters) (Reader, error) {
	if !p.Has("consistency") {
		return r.Caller.Read, nil
	}
	switch p.Get("consistency") {
	case Linearizable:
		return r.Caller.Read, nil
	case Stale:
		return r.Caller.ReadStale, nil
	}
	return nil, apierror.Invalid("consistency", "be %s (the default) or %s, which reads this node without asking the leader", Linearizable, Stale)
}

// Parameters is the query string of a URL.
type Parameters struct{ url.Values }

// Parameters parses the query string. It rejects unknown names, because a misspelled limit would
// otherwise return the whole list.
func (r *Request) Parameters(known ...string) (Parameters, error) {
	values, err := url.ParseQuery(r.HTTP.URL.RawQuery)
	if err != nil {
		return Parameters{}, &errcode.Error{Code: errcode.Invalid, Detail: "The part of the URL behind the question mark can't be read: " + decode.Clip(err.Error()) + "."}
	}
	for _, name := range slices.Sorted(maps.Keys(values)) { // sorted, so that the error is always the same
		switch {
		case len(known) == 0:
			return Parameters{}, apierror.Invalid(strconv.Quote(decode.Clip(name)), "not be given, because this request has no parameters")
		case !slices.Contains(known, name):
			return Parameters{}, &errcode.Error{Code: errcode.Invalid, Detail: strconv.Quote(decode.Clip(name)) + " is not a parameter of this request; it has " + strings.Join(known, ", ") + "."}
		case len(values[name]) > 1:
			return Parameters{}, apierror.Invalid(name, "be given only once")
		case !utf8.ValidString(values.Get(name)):
			return Parameters{}, apierror.Invalid(name, "be valid UTF-8")
		}
	}
	return Parameters{values}, nil
}
