package client

import (
	"bytes"
	"context"
	"log"
	"math"
	"math/rand/v2"
	"reflect"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

// recordLog collects what the default logger gets, so its test must not be parallel.
func recordLog(t *testing.T) *bytes.Buffer {
	before, lines := log.Writer(), new(bytes.Buffer)
	log.SetOutput(lines)
	t.Cleanup(func() { log.SetOutput(before) })
	return lines
}

func TestWorkerLogsFailuresByDefault(t *testing.T) {
	lines := recordLog(t)
	synctest.Test(t, func(t *testing.T) {
		q := &fakeQueue{}
		q.add("a")
		job := func(context.Context, Delivery) error { panic("no template") }
		if err := workOn(t, q, WorkerOptions{}, job, func() { time.Sleep(time.Second) }); err != nil {
			t.Fatal(err)
		}
	})
	if !strings.Contains(lines.String(), "panic: no template") {
		t.Errorf("the log has %q", lines)
	}
}

type generated struct {
	Text   string
	Bytes  []byte
	Whole  int64
	Real   float64
	At     time.Time
	Any    any
	Hidden *struct{ count int }
	List   []generated
	Map    map[string]generated
}

func generate(r *rand.Rand, depth int) generated {
	rarely := func() bool { return r.IntN(30) == 0 }
	text := func() string {
		if rarely() {
			return "\xff"
		}
		return string(r.Int32N(0x20000)) + []string{"", `\ufffd`, "{}", "\x00\u2028<"}[r.IntN(4)]
	}
	g := generated{
		Text: text(), Bytes: []byte(text()), Any: text(), Whole: int64(r.Uint64()), Real: math.Float64frombits(r.Uint64()),
		At: time.Unix(r.Int64N(1<<34), r.Int64N(1e9)).UTC(),
	}
	switch {
	case rarely():
		g.Any = []any{r.Int64() | 1<<60 | 1}
	case rarely():
		g.Hidden = &struct{ count int }{1}
	case rarely():
		g.Real = math.NaN()
	}
	if depth > 0 {
		g.List, g.Map = []generated{generate(r, depth-1)}, map[string]generated{text(): generate(r, 0)}
	}
	return g
}

func TestValueArrivesUnchangedOrIsRejected(t *testing.T) {
	rejected := 0
	for seed := range uint64(1000) {
		sent := generate(rand.New(rand.NewPCG(seed, 0)), int(seed%3))
		m, err := JSONMessage(sent)
		if err != nil {
			rejected++
			continue
		}
		err = JSONJob(func(_ context.Context, _ Delivery, in generated) (int, error) {
			if !reflect.DeepEqual(in, sent) {
				t.Errorf("seed %d: %+v arrives as %+v", seed, sent, in)
			}
			return 0, nil
		})(t.Context(), Delivery{Body: m.Body})
		if err != nil {
			t.Errorf("seed %d: %v", seed, err)
		}
	}
	if rejected < 60 || rejected > 500 {
		t.Errorf("%d of 1000 values are rejected", rejected)
	}
}
