package client

import (
	"context"
	"iter"
	"maps"
	"net/http"
	"net/url"
	"strconv"
)

// cursorPage is a response that says where its list continues. It has one kind of items.
type cursorPage struct {
	Jobs      []Peeked           `json:"jobs"`
	Schedules []CustomerSchedule `json:"schedules"`
	Counts
	Next string `json:"next"`
}

// cursorPages is apicall.Pages for a list with a cursor. Each page has the field, but can be empty although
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
