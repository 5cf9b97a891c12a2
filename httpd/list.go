package httpd

import (
	"context"
	"fmt"
	"maps"
	"net/url"
	"strconv"
	"time"

	"github.com/fastqueue/fastqueue/cluster"
	"github.com/fastqueue/fastqueue/fsm"
	"github.com/fastqueue/fastqueue/httpd/internal/apierror"
	"github.com/fastqueue/fastqueue/httpd/internal/wire"
)

// maxPage limits the items of a page and of each query.
const maxPage = 1000

// maxAfterBytes limits ?after. No name is longer.
const maxAfterBytes = 256

// longListWait is how long a request waits to list more than one page.
const longListWait = 10 * time.Second

// span is the part of a list that a request asks for.
type span struct {
	limit int    // 0: to the end of the list
	after string // the last name or ID of the previous page; empty: start of the list

	// turn waits until the request may read more than one page, and returns the context for that.
	turn func() (context.Context, error)
}

func spanOf(p parameters) (span, error) {
	at := span{after: p.Get("after")}
	if len(at.after) > maxAfterBytes {
		return at, apierror.Invalid("after", "be the name or id that ended the page before, as in the Link header of its answer")
	}
	if !p.Has("limit") {
		return at, nil
	}
	n, err := strconv.ParseUint(p.Get("limit"), 10, 16)
	if err != nil || n < 1 || n > maxPage {
		return at, apierror.Invalid("limit", "be a whole number from 1 to %d", maxPage)
	}
	at.limit = int(n)
	return at, nil
}

// list returns the parameters that all lists have (limit, after and consistency), and those named
// in own.
func (s *Server) list(r *request, own ...string) (parameters, span, reader, error) {
	p, err := r.parameters(append([]string{"limit", "after", "consistency"}, own...)...)
	if err != nil {
		return p, span{}, nil, err
	}
	at, err := spanOf(p)
	if err != nil {
		return p, at, nil, err
	}
	at.turn = func() (context.Context, error) { return s.beginLongList(r) }
	read, err := r.reader(p)
	return p, at, read, err
}

// beginLongList waits until no other request lists more than one page, because each can take 100
// MiB. The turn ends when the response is encoded.
func (s *Server) beginLongList(r *request) (context.Context, error) {
	wait, cancel := context.WithTimeout(r.ctx, longListWait)
	defer cancel()
	end, ok := s.longLists.Turn(wait, r.caller.ID)
	if !ok {
		return nil, &fsm.Error{Code: cluster.CodeOverloaded, Detail: fmt.Sprintf("This node makes one list of more than %d items at a time. "+
			"Retry later, or add ?limit=%d and follow the Link headers.", maxPage, maxPage)}
	}
	ctx, cancel := context.WithTimeout(r.ctx, wire.RequestTime)
	r.endLongList = func() {
		cancel()
		end()
	}
	return ctx, nil
}

// collect reads a span with one or more queries. key returns the name or ID after which the next
// query starts. next is empty at the end of the list. A list without a limit that needs a second
// query starts again when it gets its turn, so that it holds no memory while it waits.
func collect[T any](ctx context.Context, at span, ask func(ctx context.Context, after string, limit uint32) (items []T, more bool, err error), key func(T) string) (all []T, next string, err error) {
	limit := uint32(maxPage)
	if at.limit > 0 {
		limit = uint32(at.limit)
	}
	waited := false
	for after := at.after; ; {
		items, more, err := ask(ctx, after, limit)
		if err != nil {
			return nil, "", err
		}
		if more && at.limit == 0 && !waited {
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
		if at.limit > 0 {
			return all, after, nil
		}
	}
}

// listResponse is a page of a list. respond.go adds the Link header.
type listResponse struct {
	value any
	next  string // relative URL of the next page; empty: none
}

// pageOf returns a page. next is the last name or ID on it, or empty at the end of the list.
func pageOf(r *request, p parameters, value any, next string) listResponse {
	if next == "" {
		return listResponse{value: value}
	}
	query := url.Values{}
	maps.Copy(query, p.Values)
	query.Set("after", next)
	return listResponse{value: value, next: r.http.URL.EscapedPath() + "?" + query.Encode()}
}
