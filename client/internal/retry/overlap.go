package retry

import (
	"context"
	"time"
)

// Overlap makes attempts that can be under way together.
type Overlap[T any] struct {
	First, Step time.Duration // until the second attempt, and until each later one; 0: only after a failure
	Stagger     time.Duration // a shorter time between the first Least attempts; 0: none
	Least, Most int           // attempts; the first ones also begin after a failure
	Attempt     func(i int) T
	Decides     func(T) bool
	Discard     func(T) // gets the results after the one that decides
}

// Run returns the results up to the one that decides, or all of them.
func (o Overlap[T]) Run() (ended []T) {
	results, begun := make(chan T, o.Most), 0
	var next <-chan time.Time
	begin := func(wait time.Duration) {
		go func(i int) { results <- o.Attempt(i) }(begun)
		begun, next = begun+1, nil
		if begun < o.Least && o.Stagger > 0 && (wait == 0 || o.Stagger < wait) {
			wait = o.Stagger
		}
		if wait > 0 && begun < o.Most {
			next = time.After(wait)
		}
	}
	for begin(o.First); len(ended) < begun; {
		select {
		case <-next:
			begin(o.Step)
		case r := <-results:
			if ended = append(ended, r); o.Decides(r) {
				for range begun - len(ended) {
					go func() { o.Discard(<-results) }()
				}
				return ended
			}
			if begun < o.Least {
				begin(o.Step)
			}
		}
	}
	return ended
}

// leaseKey is the context key for the length of the lease that depends on a request.
type leaseKey struct{}

// WithLease returns a context whose requests overlap in time for a lease of this length.
func WithLease(ctx context.Context, length time.Duration) context.Context {
	return context.WithValue(ctx, leaseKey{}, length)
}

// LeaseOf returns the length that WithLease has got, or 0.
func LeaseOf(ctx context.Context) time.Duration {
	length, _ := ctx.Value(leaseKey{}).(time.Duration)
	return length
}
