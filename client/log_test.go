package client

import (
	"bytes"
	"context"
	"fmt"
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

func TestValueArrivesUnchangedOrTheSenderIsTold(t *testing.T) {
	lines, outcomes := recordLog(t), map[string]int{}
	for seed := range uint64(1000) {
		sent := generate(rand.New(rand.NewPCG(seed, 0)), int(seed%3))
		// The log names each type once, so each seed has its own.
		wrapper := reflect.New(reflect.StructOf([]reflect.StructField{
			{Name: "Value", Type: reflect.TypeOf(sent), Tag: reflect.StructTag(fmt.Sprint(seed, rand.Int()))},
		})).Elem()
		wrapper.Field(0).Set(reflect.ValueOf(sent))
		lines.Reset()
		m, err := JSONMessage(wrapper.Interface())
		if err != nil {
			outcomes["rejected"]++
			continue
		}
		err = JSONJob(func(_ context.Context, _ Delivery, in struct{ Value generated }) (int, error) {
			isSame := reflect.DeepEqual(in.Value, sent)
			outcomes[fmt.Sprint("same: ", isSame)]++
			if isSame == (lines.Len() > 0) {
				t.Errorf("seed %d: %+v arrives as %+v, and the log has %q", seed, sent, in.Value, lines)
			}
			return 0, nil
		})(t.Context(), Delivery{Body: m.Body})
		if err != nil {
			t.Errorf("seed %d: %v", seed, err)
		}
	}
	if outcomes["same: true"] < 500 || outcomes["same: false"] < 50 || outcomes["rejected"] < 10 {
		t.Errorf("outcomes: %v", outcomes)
	}
}
