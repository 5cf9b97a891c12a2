package api

import (
	"context"
	"fmt"
	"maps"
	"net/url"
	"strconv"
	"time"

	"github.com/fastqueue/fastqueue/cluster"
	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/httpd/internal/apierror"
	"github.com/fastqueue/fastqueue/httpd/internal/quota"
	"github.com/fastqueue/fastqueue/httpd/internal/wire"
)

// MaxPage limits the items of a page and of each query.
const MaxPage = 1000

// maxAfterBytes limits ?after. No name is longer.
const maxAfterBytes = 256

// longListWait is how long a request waits to list more than one page.
const longListWait = 10 * time.Second

// Span is the part of a list that a request asks for.
type Span struct {
	Limit int    // 0: to the end of the list
	After string // the last name or ID of the previous page; empty: start of the list

	// turn waits until the request may read more than one page, and returns the context for that.
	turn func() (context.Context, error)
}

func spanOf(p Parameters) (Span, error) {
	at := Span{After: p.Get("after")}
	if len(at.After) > maxAfterBytes {
		return at, apierror.Invalid("after", "be the name or id that ended the page before, as in the Link header of its answer")
	}
	if !p.Has("limit") {
		return at, nil
	}
	n, err := strconv.ParseUint(p.Get("limit"), 10, 16)
	if err != nil || n < 1 || n > MaxPage {
		return at, apierror.Invalid("limit", "be a whole number from 1 to %d", MaxPage)
	}
	at.Limit = int(n)
	return at, nil
}

// Lists lets a node make only one list of more than one page at a time.
type Lists struct{ *quota.Quota }

// Begin returns the parameters that all lists have (limit, after and consistency), and those named
// in own.
func (l Lists) Begin(r *Request, own ...string) (Parameters, Span, Reader, error) {
	p, err := r.Parameters(append([]string{"limit", "after", "consistency"}, own...)...)
	if err != nil {
		return p, Span{}, nil, err
	}
	at, err := spanOf(p)
	if err != nil {
		return p, at, nil, err
	}
	at.turn = func() (context.Context, error) { return l.waitForTurn(r) }
	read, err := r.Reader(p)
	return p, at, read, err
}

// waitForTurn waits until no other request lists more than one page, because each can take 100
// MiB. The turn ends when the response is encoded.
func (l Lists) waitForTurn(r *Request) (context.Context, error) {
	wait, cancel := context.WithTimeout(r.Ctx, longListWait)
	defer cancel()
	end, ok := l.Turn(wait, r.Caller.ID)
	if !ok {
		return nil, &errcode.Error{Code: cluster.CodeOverloaded, Detail: fmt.Sprintf("This node makes one list of more than %d items at a time. "+
			"Retry later, or add ?limit=%d and follow the Link headers.", MaxPage, MaxPage)}
	}
	ctx, cancel := context.WithTimeout(r.Ctx, wire.RequestTime)
	r.EndLongList = func() {
		cancel()
		end()
	}
	return ctx, nil
}

// Collect reads a span with one or more queries. key returns the name or ID after which the next
// query starts. next is empty at the end of the list. A list without a limit that needs a second
// query starts again when it gets its turn, so that it holds no memory while it waits.
func Collect[T any](ctx context.Context, at Span, ask func(ctx context.Context, after string, limit uint32) (items []T, more bool, err error), key func(T) string) (all []T, next string, err error) {
	limit := uint32(MaxPage)
	if at.Limit > 0 {
		limit = uint32(at.Limit)
	}
	waited := false
	for after := at.After; ; {
		items, more, err := ask(ctx, after, limit)
		if err != nil {
			return nil, "", err
		}
		if more && at.Limit == 0 && !waited {
			if ctx, err = at.turn(); err != nil {
				return nil, "", err
			}
			waited = true
			continue
		}
		all = append(all, items...)
		if !more || len(items) == 0 {
			return all, "", nil
		}
		after = key(items[len(items)-1])
		if at.Limit > 0 {
			return all, after, nil
		}
	}
}

// ListResponse is a page of a list. The server adds the Link header.
type ListResponse struct {
	Value any
	Next  string // relative URL of the next page; empty: none
}

// PageOf returns a page. next is the last name or ID on it, or empty at the end of the list.
func PageOf(r *Request, p Parameters, value any, next string) ListResponse {
	if next == "" {
		return ListResponse{Value: value}
	}
	query := url.Values{}
	maps.Copy(query, p.Values)
	query.Set("after", next)
	return ListResponse{Value: value, Next: r.HTTP.URL.EscapedPath() + "?" + query.Encode()}
}
