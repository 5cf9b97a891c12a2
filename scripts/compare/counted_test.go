package main

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/fastqueue/fastqueue/client"
)

func TestCallersShareACountAtALimitedRate(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := &fakeSystem{messages: make(chan struct{}, 100)}
		l := &load{shape: shape{callers: 4, call: connection.send, maxRate: 2}}
		began := time.Now()
		err := l.runCount(t.Context(), l.callers([]connection{s}), 10)
		if took := time.Since(began); err != nil || len(s.messages) != 10 || took != 4*time.Second {
			t.Errorf("%d sends in %s, %v; want 10 in 4s", len(s.messages), took, err)
		}
		l.shape.call = connection.sendTen
		if err := l.runCount(t.Context(), l.callers([]connection{s}), 10); !errors.Is(err, errTest) {
			t.Errorf("error %v, want %v", err, errTest)
		}
	})
}

func TestQueuesKeepJobsInProportionToTheirSends(t *testing.T) {
	a, _ := declareApp(shape{queues: 2, history: 2000}.scaled(0.5))
	var file strings.Builder
	if err := a.Export(&file); err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{`"max_finished":666`, `"max_finished":333`, `"app":"shop/go"`} { // an App keeps its jobs
		if !strings.Contains(file.String(), want) {
			t.Errorf("%s lacks %s", &file, want)
		}
	}
	for random, want := range map[float64]int{0: 0, 0.66: 0, 0.67: 1, 1: 1} {
		if got := newSkew(2).pick(random); got != want {
			t.Errorf("%g picks queue %d, want %d", random, got, want)
		}
	}
}

func TestTheStateIsAMeanOfSamples(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var size int64
		grow := func() (int64, error) { size += 10; return size, nil }
		mean, err := meanDuring(grow, func() { time.Sleep(2500 * time.Millisecond) })
		if mean != 20 || err != nil {
			t.Errorf("mean %d, %v; want 20", mean, err)
		}
	})
}

func TestARepeatedKeyMustBeADuplicate(t *testing.T) {
	messages, results := make([]client.Message, 2), make([]client.EntryResult, 2)
	for i := range results {
		results[i].Duplicate = true
		if err := allDuplicates(messages, results); (err == nil) != (i == 1) {
			t.Errorf("with %d of 2 duplicates: %v", i+1, err)
		}
	}
}

func TestScaleRefusesBadValuesAndWrite(t *testing.T) {
	for _, args := range []string{"--scale 0", "--scale 2", "--scale NaN", "--scale 0.1 --write"} {
		if _, err := parseOptions(list(args)); err == nil {
			t.Errorf("%s was accepted", args)
		}
	}
}

func TestWritePublishesAppAndMovesResources(t *testing.T) {
	tree, r := t.TempDir(), sample()
	r.shapes = shapesOf([]string{sends1600, appJobs})
	r.figures.add(fastQueueWAL, appJobs, figure{Rate: 4321, LeaderCPU: 987 * time.Second})
	documents := map[string]string{"README.md": "4,321 jobs a second", chartPath: "14,000",
		"docs/benchmarks.md": " 987 |", resourcesPath: "12,000-20,000"}
	for name := range documents {
		path := filepath.Join(tree, name)
		err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o755),
			os.WriteFile(path, []byte(documentBegin+documentEnd), 0o644))
		if err != nil {
			t.Fatal(err)
		}
	}
	if err := write(tree, r, circumstances{options: &options{}}); err != nil {
		t.Fatal(err)
	}
	for name, want := range documents {
		text, err := os.ReadFile(filepath.Join(tree, name))
		hasSpread := strings.Contains(string(text), documents[resourcesPath])
		if err != nil || !strings.Contains(string(text), want) || hasSpread != (name == resourcesPath) {
			t.Errorf("%s: %v; want %q, and the spread only on its page:\n%s", name, err, want, text)
		}
	}
}
