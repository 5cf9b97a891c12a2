package client

import (
	"context"
	"iter"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
)

// pageSize is the largest number of items in a page.
const pageSize = 1000

// pages returns the items of a list, which it requests page by page. items returns the items of a
// page, and key the value after which the next page begins. It ends after an error.
func pages[P, T any](ctx context.Context, c *Client, path string, query url.Values, items func(*P) []T, key func(T) string) iter.Seq2[T, error] {
	return func(yield func(T, error) bool) {
		q := url.Values{"limit": {strconv.Itoa(pageSize)}}
		maps.Copy(q, query)
		for {
			var page P
			var header http.Header
			err := c.do(ctx, call{method: http.MethodGet, path: path + "?" + q.Encode(), out: &page, header: &header, repeatable: true})
			if err != nil {
				var none T
				yield(none, err)
				return
			}
			list := items(&page)
			for _, item := range list {
				if !yield(item, nil) {
					return
				}
			}
			if len(list) == 0 || !hasNext(header) {
				return
			}
			q.Set("after", key(list[len(list)-1]))
		}
	}
}

// hasNext reports whether there is another page. It ignores the address in the header, which may be
// wrong behind a proxy.
func hasNext(header http.Header) bool {
	return slices.ContainsFunc(header.Values("Link"), func(link string) bool { return strings.Contains(link, `rel="next"`) })
}

// cursorPage is a response that says where its list continues. It has one kind of items.
type cursorPage struct {
	Jobs      []Peeked           `json:"jobs"`
	Schedules []CustomerSchedule `json:"schedules"`
	Counts
	Next string `json:"next"`
}

// cursorPages is pages for a list with a cursor. Each page has the field, but can be empty although
// more items follow.
func cursorPages[T any](
	ctx context.Context, c *Client, path string, query url.Values, field string, items func(*cursorPage) []T,
) iter.Seq2[T, error] {
	return func(yield func(T, error) bool) {
		q := maps.Clone(query)
		for {
			var page cursorPage
			err := c.do(ctx, call{
				method: http.MethodGet, path: path + "?" + q.Encode(), out: &page,
				expect: strconv.Quote(field), repeatable: true,
			})
			if err != nil {
				yield(*new(T), err)
				return
			}
			for _, item := range items(&page) {
				if !yield(item, nil) {
					return
				}
			}
			if page.Next == "" {
				return
			}
			q.Set("after", page.Next)
			if q.Has("limit") && len(items(&page)) >= firstPage {
				q.Set("limit", strconv.Itoa(MaxBatch))
			}
		}
	}
}

// onlyError returns a list that has only an error.
func onlyError[T any](err error) iter.Seq2[T, error] {
	return func(yield func(T, error) bool) { yield(*new(T), err) }
}
