package main

import (
	"cmp"
	"slices"
	"time"
)

// figure contains the results of one system with one shape, either from one round or the median of
// all rounds.
type figure struct {
	Rate           float64 // messages per second
	WorstRate      float64 // in the worst 10 seconds; only jobsExpiring has it
	P50, P99, P999 time.Duration
	ServerCPU      time.Duration // CPU time on all nodes for a million messages
	LeaderCPU      time.Duration // the leader's part of ServerCPU
	FollowerCPU    time.Duration // the part of an average follower
	RoundTrip      time.Duration // between the nodes, if a proxy delays it
	Elections      int           // measurements that were repeated because the leader changed
	ClientCPU      time.Duration // CPU time of this program for a million messages
	Anonymous      int64         // highest RssAnon of all nodes in bytes
	Resident       int64         // highest RSS (VmHWM) of all nodes in bytes
	Written        float64       // bytes written to disk for each message
	Entries        float64       // log entries for each message; only FastQueue has them
	State          int64         // mean bytes of a node's state; only shapes with a count have it
	IdleCPU        time.Duration // of this program for a second without jobs; only manyWorkers has it
	ListCPU        time.Duration // of the nodes for a list of the workers; only manyWorkers has it
	Failed         int           // failed calls
	Failure        string        // first error
}

// newFigure combines the results of the callers with the resources that were used. The written
// bytes include the warm-up.
func newFigure(s shape, callers []*caller, cost spent, written int64) figure {
	f := figure{Anonymous: cost.anonymous, Resident: cost.resident}
	var times []time.Duration
	done := 0
	for _, c := range callers {
		times = append(times, c.times...)
		done += c.done
		f.Failed += c.failed
		if c.failure != nil && f.Failure == "" {
			f.Failure = c.failure.Error()
		}
	}
	slices.Sort(times)
	f.P50, f.P99, f.P999 = percentile(times, 0.5), percentile(times, 0.99), percentile(times, 0.999)
	messages := float64(len(times) * s.messages)
	f.Rate = messages / cost.elapsed.Seconds()
	if messages > 0 {
		f.ServerCPU = time.Duration(float64(cost.server) / messages * 1e6)
		f.ClientCPU = time.Duration(float64(cost.client) / messages * 1e6)
		f.Written = float64(written) / float64(done*s.messages)
	}
	return f
}

// byRole divides a CPU time between the leader and an average follower, in proportion to what each node has used.
func byRole(cpu time.Duration, used []time.Duration, leader int) (ofLeader, ofFollower time.Duration) {
	if sum(used) == 0 {
		return 0, 0
	}
	ofLeader = time.Duration(float64(cpu) * float64(used[leader]) / float64(sum(used)))
	return ofLeader, (cpu - ofLeader) / time.Duration(len(used)-1)
}

// percentile returns the smallest time that is at least as long as a share q of all times. times
// must be sorted.
func percentile(sorted []time.Duration, q float64) time.Duration {
	if len(sorted) == 0 {
		return 0
	}
	n := int(q * float64(len(sorted)))
	if float64(n) < q*float64(len(sorted)) {
		n++
	}
	return sorted[max(n, 1)-1]
}

// median uses mean to combine the two middle values of an even number.
func median[T cmp.Ordered](values []T, mean func(a, b T) T) T {
	var zero T
	if len(values) == 0 {
		return zero
	}
	sorted := slices.Sorted(slices.Values(values))
	middle := len(sorted) / 2
	if len(sorted)%2 == 1 {
		return sorted[middle]
	}
	return mean(sorted[middle-1], sorted[middle])
}

// medianFigure returns the median of each value. It adds up the failures and elections.
func medianFigure(rounds []figure) figure {
	m := figure{
		Rate:        medianOf(rounds, func(f figure) float64 { return f.Rate }),
		WorstRate:   medianOf(rounds, func(f figure) float64 { return f.WorstRate }),
		P50:         medianOf(rounds, func(f figure) time.Duration { return f.P50 }),
		P99:         medianOf(rounds, func(f figure) time.Duration { return f.P99 }),
		P999:        medianOf(rounds, func(f figure) time.Duration { return f.P999 }),
		ServerCPU:   medianOf(rounds, func(f figure) time.Duration { return f.ServerCPU }),
		LeaderCPU:   medianOf(rounds, func(f figure) time.Duration { return f.LeaderCPU }),
		FollowerCPU: medianOf(rounds, func(f figure) time.Duration { return f.FollowerCPU }),
		RoundTrip:   medianOf(rounds, func(f figure) time.Duration { return f.RoundTrip }),
		ClientCPU:   medianOf(rounds, func(f figure) time.Duration { return f.ClientCPU }),
		Anonymous:   medianOf(rounds, func(f figure) int64 { return f.Anonymous }),
		Resident:    medianOf(rounds, func(f figure) int64 { return f.Resident }),
		Written:     medianOf(rounds, func(f figure) float64 { return f.Written }),
		Entries:     medianOf(rounds, func(f figure) float64 { return f.Entries }),
		State:       medianOf(rounds, func(f figure) int64 { return f.State }),
		IdleCPU:     medianOf(rounds, func(f figure) time.Duration { return f.IdleCPU }),
		ListCPU:     medianOf(rounds, func(f figure) time.Duration { return f.ListCPU }),
	}
	for _, f := range rounds {
		m.Failed += f.Failed
		m.Elections += f.Elections
		m.Failure = cmp.Or(m.Failure, f.Failure)
	}
	return m
}

func medianOf[T float64 | int64 | time.Duration](rounds []figure, of func(figure) T) T {
	values := make([]T, len(rounds))
	for i, f := range rounds {
		values[i] = of(f)
	}
	return median(values, func(a, b T) T { return (a + b) / 2 })
}
