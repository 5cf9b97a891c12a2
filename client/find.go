package client

import (
	"context"
	"encoding/json/v2"
	"errors"
	"fmt"
	"iter"
	"net/url"
	"strconv"
)

// Find returns the jobs with a key or an ID in all queues that the caller may see, each with Peeked.Queue. It also
// finds dead and kept jobs. Name them with ByKey or ByID. It ends after an error.
func (c *Client) Find(ctx context.Context, m Ref) iter.Seq2[Peeked, error] {
	parameter := map[string]string{keyField: "key", idField: "id"}[m.field]
	if parameter == "" {
		return onlyError[Peeked](errors.New("request: to find a job, use ByID or ByKey"))
	}
	query := url.Values{parameter: {m.value}}
	if m.group != "" {
		query.Set("group", m.group)
	}
	return cursorPages(ctx, c, "/jobs", query, "jobs", jobsOf)
}

func jobsOf(p *cursorPage) []Peeked { return p.Jobs }

// Prefix limits a search or an erasure to the queues whose names begin with it. An empty Prefix is
// an error.
type Prefix string

// Jobs returns the open and finished jobs that match a filter, from oldest to newest, each with
// Peeked.Queue. It searches all queues for which the caller has the receive permission, and requests
// further pages as you iterate. It ends after an error.
//
// A filter without conditions is an error, so that an empty variable in Filter{Group: customer} does
// not list the jobs of every customer. To list all jobs, use Filter{State: AnyState}.
func (c *Client) Jobs(ctx context.Context, f Filter, prefix ...Prefix) iter.Seq2[Peeked, error] {
	query, err := searchQuery(f, prefix)
	if err != nil {
		return onlyError[Peeked](err)
	}
	query.Set("limit", strconv.Itoa(firstPage))
	return cursorPages(ctx, c, "/jobs", query, "jobs", jobsOf)
}

// Counts is the result of Count.
type Counts struct {
	// Queues has the number of jobs for each queue and state. It has no zeros.
	Queues map[string]map[State]int64 `json:"counts"`
	// Total is the sum of all numbers in Queues.
	Total int64 `json:"total"`
	// More is true if the count has stopped at 10,000 jobs, so that further ones may match.
	More bool `json:"more"`
}

// Count counts the jobs that Jobs would return, up to 10,000.
func (c *Client) Count(ctx context.Context, f Filter, prefix ...Prefix) (Counts, error) {
	query, err := searchQuery(f, prefix)
	if err != nil {
		return Counts{}, err
	}
	query.Set("count", "true")
	sum := Counts{Queues: map[string]map[State]int64{}}
	countsOf := func(p *cursorPage) []Counts { return []Counts{p.Counts} }
	for page, err := range cursorPages(ctx, c, "/jobs", query, "counts", countsOf) {
		if err != nil {
			return Counts{}, err
		}
		sum.add(page)
	}
	return sum, nil
}

func (c *Counts) add(page Counts) {
	c.More = page.More
	for queue, states := range page.Queues {
		if c.Queues[queue] == nil {
			c.Queues[queue] = map[State]int64{}
		}
		for state, n := range states {
			c.Queues[queue][state] += n
			c.Total += n
		}
	}
}

func searchQuery(f Filter, prefixes []Prefix) (url.Values, error) {
	filter, err := json.Marshal(f)
	if err != nil {
		return nil, fmt.Errorf("request: %w", err)
	}
	if string(filter) == "{}" {
		return nil, entryError(CodeInvalid,
			"The filter is empty. Give it a condition, or the State AnyState to search for all jobs.")
	}
	query := url.Values{"filter": {string(filter)}}
	prefix, err := onlyPrefix(prefixes)
	if prefix != "" {
		query.Set("prefix", prefix)
	}
	return query, err
}

// onlyPrefix returns an empty string if no prefix is given.
func onlyPrefix(prefixes []Prefix) (string, error) {
	switch {
	case len(prefixes) == 0:
		return "", nil
	case len(prefixes) > 1 || prefixes[0] == "":
		return "", entryError(CodeInvalid, "Give one Prefix that is not empty, or none for all queues.")
	}
	return string(prefixes[0]), nil
}
