package client

import (
	"context"
	"errors"
	"iter"
	"net/http"
	"net/url"
)

// Find returns the jobs with a key or an ID in all queues that the caller may see, each with Peeked.Queue. It also
// finds dead and kept jobs. Name them with ByKey or ByID. It ends after an error.
func (c *Client) Find(ctx context.Context, m Ref) iter.Seq2[Peeked, error] {
	return func(yield func(Peeked, error) bool) {
		parameter := map[string]string{keyField: "key", idField: "id"}[m.field]
		if parameter == "" {
			yield(Peeked{}, errors.New("request: to find a job, use ByID or ByKey"))
			return
		}
		query := url.Values{parameter: {m.value}}
		if m.group != "" {
			query.Set("group", m.group)
		}
		for {
			var page struct {
				Jobs []Peeked `json:"jobs"`
				Next string   `json:"next"`
			}
			err := c.do(ctx, call{method: http.MethodGet, path: "/jobs?" + query.Encode(), out: &page, repeatable: true})
			if err != nil {
				yield(Peeked{}, err)
				return
			}
			for _, job := range page.Jobs {
				if !yield(job, nil) {
					return
				}
			}
			if page.Next == "" {
				return
			}
			query.Set("after", page.Next)
		}
	}
}
