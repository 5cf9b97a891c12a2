package main

import (
	"io"
	"strings"
	"testing"
)

func TestASavedRunGivesTheSameReport(t *testing.T) {
	args := []string{"--dir", t.TempDir(), "--shapes", sends1600 + "," + sendsOne, "--rounds", "3"}
	o, err := parseOptions(args)
	if err != nil {
		t.Fatal(err)
	}
	file, _, err := openRecord(args, o)
	if err != nil {
		t.Fatal(err)
	}
	r := sample()
	r.figures[fastQueueWAL][sends1600][2].Failed = 0
	file.begin(machine{processor: "Xeon"}, r.contenders)
	file.Figures, file.Sizing, file.Waiting, file.Budgets, file.Complete = r.figures, r.sizing, r.waiting, r.budgets, true
	if err := file.save(); err != nil {
		t.Fatal(err)
	}
	var got strings.Builder
	if err := run(t.Context(), []string{"--from", file.path}, &got, io.Discard); err != nil {
		t.Fatal(err)
	}
	if want := measurements(r, file.circumstances(o)); got.String() != want {
		t.Errorf("report:\n%s\nwant:\n%s", &got, want)
	}
}

func TestOnlyMissingFiguresAreMeasured(t *testing.T) {
	r := sample()
	if missing := r.figures.missing(fastQueueWAL, r.shapes, 1); len(missing) != 1 || missing[0].name != sendsOne {
		t.Errorf("the second round lacks %+v, want %s", missing, sendsOne)
	}
}

func TestARunThatContinuesNamesBothReleases(t *testing.T) {
	var file record
	for _, release := range []string{"v1", "v1", "v2", "v2"} {
		file.begin(machine{}, []contender{{name: fastQueueWAL, release: release}})
	}
	if got := file.Systems[0].Release; got != "v1 and v2" {
		t.Errorf("release %q", got)
	}
}
