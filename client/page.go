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

// cursor is the part of a response that says where its list continues.
type cursor struct {
	Next string `json:"next"`
}

func (c cursor) after() string { return c.Next }

// cursorPages returns the pages of a list with a cursor. Each page has the field, but can be empty
// although more items follow. It ends after an error.
func cursorPages[P interface{ after() string }](
	ctx context.Context, c *Client, path string, query url.Values, field string,
) iter.Seq2[P, error] {
	return func(yield func(P, error) bool) {
		q := maps.Clone(query)
		for {
			var page P
			err := c.do(ctx, call{
				method: http.MethodGet, path: path + "?" + q.Encode(), out: &page,
				expect: strconv.Quote(field), repeatable: true,
			})
			if !yield(page, err) || err != nil || page.after() == "" {
				return
			}
			q.Set("after", page.after())
		}
	}
}

// itemPage is a page of jobs or of customer schedules.
type itemPage[T any] struct {
	cursor
	Jobs      []T `json:"jobs"`
	Schedules []T `json:"schedules"`
}

// cursorItems returns the items of cursorPages.
func cursorItems[T any](ctx context.Context, c *Client, path string, query url.Values, field string) iter.Seq2[T, error] {
	return func(yield func(T, error) bool) {
		for page, err := range cursorPages[itemPage[T]](ctx, c, path, query, field) {
			if err != nil {
				onlyError[T](err)(yield)
				return
			}
			for _, item := range append(page.Jobs, page.Schedules...) {
				if !yield(item, nil) {
					return
				}
			}
		}
	}
}

// onlyError returns a list that has only an error.
func onlyError[T any](err error) iter.Seq2[T, error] {
	return func(yield func(T, error) bool) { yield(*new(T), err) }
}
