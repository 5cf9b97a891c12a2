package worker

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestRestEnds(t *testing.T) {
	defer func() { process = gate{} }()
	lone := func(*Worker) { process.enterAlone(&Job{turn: make(chan time.Duration, 1)}, time.Now()) }
	nothing := func(*Worker) {}
	for _, test := range []struct {
		name           string
		before, during func(*Worker)
		want           time.Duration
	}{
		{"at the second of the heartbeat", nothing, nothing, idleHeartbeat},
		{"with a delivery", nothing, func(w *Worker) { w.add(new(int), nil, time.Now()) }, time.Second},
		{"with another worker's lone job", nothing, lone, time.Second},
		{"at once beside a lone job", lone, nothing, 0},
		{"at once with a job", func(w *Worker) { w.held++ }, nothing, 0},
		{"at once with Throttle", func(w *Worker) { w.o.Throttle = func() int { return 1 } }, nothing, 0},
	} {
		synctest.Test(t, func(t *testing.T) {
			process = gate{}
			w := New(t.Context(), nil, Options{Concurrency: 1})
			w.Requests = t.Context()
			test.before(w)
			began := time.Now()
			time.AfterFunc(time.Second, func() { test.during(w) })
			w.rest(time.NewTicker(watchStep), began.Add(idleHeartbeat-time.Second/2))
			if took := time.Since(began); took != test.want {
				t.Errorf("%s: the rest took %v, want %v", test.name, took, test.want)
			}
		})
	}
}
