package history

import (
	"slices"
	"strconv"
	"strings"
	"testing"
)

func TestSplitWorker(t *testing.T) {
	for name, want := range map[string][2]string{
		"host/4711@v1.2.3":  {"host/4711", "v1.2.3"},
		"me@host/1@fix/a@b": {"me@host/1", "fix/a@b"},
		"celery@host":       {"celery@host", ""},
		"celery@host/4711":  {"celery@host/4711", ""},
		"host/4711@":        {"host/4711@", ""},
		"":                  {"", ""},
	} {
		if process, release := SplitWorker(name); [2]string{process, release} != want {
			t.Errorf("%q has the parts %q and %q", name, process, release)
		}
	}
}

func TestAReleaseOfSeveralQueuesIsNewOnce(t *testing.T) {
	var h History
	h.Record("a", 1_000, States{}, &Activity{Releases: []string{"v1"}})
	h.Record("b", 90_000, States{}, &Activity{Releases: []string{"v1", "v2"}})
	if got := h.Releases(60_000, "b", "a"); !slices.Equal(got, []Release{{"v2", 90_000}}) {
		t.Errorf("both queues: %v", got)
	}
	if got := h.Releases(60_000, "b"); len(got) != 2 {
		t.Errorf("one queue: %v", got)
	}
}

func TestReleasesAreLimited(t *testing.T) {
	var h History
	for q := range 3_000 {
		for i := range int64(30) {
			name := strconv.FormatInt(i, 10) + strings.Repeat("é", 60)
			h.Record(strconv.Itoa(q), 1+i, States{}, &Activity{Releases: []string{name}})
		}
	}
	all := 0
	for _, s := range h.queues {
		all += len(s.releases)
	}
	kept := h.Releases(0, "0")
	if newest := kept[len(kept)-1].Name; all != maxReleases || len(kept) != maxReleasesPerQueue || newest != "29"+strings.Repeat("é", 19) {
		t.Errorf("%d releases, and in the first queue %v", all, kept)
	}
	h.Forget("0")
	h.Record("new", 100, States{}, &Activity{Releases: []string{"v1"}})
	if len(h.Releases(0, "new")) != 1 {
		t.Error("a deleted queue makes no room")
	}
}
