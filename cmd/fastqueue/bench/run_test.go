package bench

import (
	"bytes"
	"context"
	"io"
	"strings"
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/client"
)

func testBench(t *testing.T, q *fakeQueue, o *Options) (string, error) {
	t.Helper()
	url := newFakeQueue(t, q)
	o.Size, o.Duration, o.URLs = 300, 100*time.Millisecond, []string{url, url}
	var out bytes.Buffer
	err := Run(t.Context(), o, benchClient(t, o), &out, io.Discard)
	return out.String(), err
}

func benchClient(t *testing.T, o *Options) *client.Client {
	t.Helper()
	c, err := client.New(client.Config{URLs: o.URLs, Username: "admin", Password: "password"})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.Close)
	return c
}

func TestBenchCountsErrors(t *testing.T) {
	out, err := testBench(t, &fakeQueue{refuseEvery: 2}, &Options{Mode: ModeSend, Callers: 2, HTTP: true})
	if err != nil || strings.Contains(out, "failed operations 0") || !strings.Contains(out, "last failure: send: rejected with status 503") {
		t.Errorf("%v\n%s", err, out)
	}
}

func TestBenchKeepsItsRate(t *testing.T) {
	q := &fakeQueue{}
	o := &Options{Mode: ModeSend, Callers: 4, Size: 30, Duration: 500 * time.Millisecond, Rate: 100}
	o.URLs = []string{newFakeQueue(t, q)}
	var out bytes.Buffer
	if err := Run(t.Context(), o, benchClient(t, o), &out, io.Discard); err != nil {
		t.Fatal(err)
	}
	if q.stored != 50 {
		t.Errorf("%d sends in half a second at 100/s, want 50", q.stored)
	}
}

// interrupting ends a context when something is written.
type interrupting struct{ interrupt func() }

func (w interrupting) Write(b []byte) (int, error) {
	w.interrupt()
	return len(b), nil
}

func TestInterruptedBenchPrintsItsMeasurements(t *testing.T) {
	for _, mode := range []string{ModeSend, ModeFill} {
		q := &fakeQueue{}
		o := &Options{Mode: mode, Callers: 2, Size: 30, Duration: time.Hour, Messages: QueueLength}
		o.URLs = []string{newFakeQueue(t, q)}
		ctx, interrupt := context.WithCancel(t.Context())
		var out bytes.Buffer
		err := Run(ctx, o, benchClient(t, o), &out, interrupting{interrupt}) // with the first line of progress
		want := map[string]string{ModeSend: "stopped early", ModeFill: "are in the queue"}[mode]
		if err == nil || !strings.Contains(out.String(), want) || strings.Contains(out.String(), "canceled") {
			t.Errorf("%s: error %v, and %q; want %q", mode, err, out.String(), want)
		}
	}
}

func TestHistogram(t *testing.T) {
	var h histogram
	for i := range 1000 {
		h.record(time.Duration(i+1) * time.Millisecond)
	}
	for _, test := range []struct {
		q    float64
		want time.Duration
	}{{0.5, 500 * time.Millisecond}, {0.9, 900 * time.Millisecond}, {0.99, 990 * time.Millisecond}, {1, time.Second}} {
		if got := h.quantile(test.q); got < test.want || float64(got) > float64(test.want)*(1+1.0/subBuckets)+1e6 {
			t.Errorf("quantile %g is %s, want %s or a little more", test.q, got, test.want)
		}
	}
	for _, v := range []uint64{0, 1, 63, 64, 65, 127, 128, 129, 1000, 1 << 30, 1<<63 - 1} {
		i := bucketOf(v)
		if end := bucketEnd(i); end < v || float64(end-v) > float64(v)/subBuckets {
			t.Errorf("%d is in bucket %d, which ends at %d", v, i, end)
		}
		if i > 0 && bucketEnd(i-1) >= v {
			t.Errorf("%d is in bucket %d, but the one before reaches it", v, i)
		}
	}
}

func TestLabels(t *testing.T) {
	for _, l := range []label{{0, 0}, {255, 1_000_000}} {
		body := string(appendLabel(nil, l)) + "xxx"
		if got, ok := parseLabel(body); !ok || got != l {
			t.Errorf("%q is read as %v, %t; want %v", body, got, ok, l)
		}
	}
	for _, body := range []string{"", "hello", strings.Repeat("x", 40), "00000000-00000000000g.x"} {
		if _, ok := parseLabel(body); ok {
			t.Errorf("%q passes as a label", body)
		}
	}
}
