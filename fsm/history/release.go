package history

import (
	"cmp"
	"slices"
	"strings"
)

const (
	maxReleaseBytes     = 40
	maxReleasesPerQueue = 20
	maxReleases         = 40_000 // of all queues
)

// Release says when a worker of a release first took a job.
type Release struct {
	Name    string
	FirstMS int64
}

// SplitWorker splits the name of a worker, such as host/4711@v1.2.3, at the first @ after the first
// slash. The release is empty if the name has none.
func SplitWorker(name string) (process, release string) {
	_, rest, _ := strings.Cut(name, "/")
	if _, release, _ = strings.Cut(rest, "@"); release == "" {
		return name, ""
	}
	return name[:len(name)-len(release)-1], release
}

// addRelease notes a release, unless the queue remembers it. At a limit, the oldest one makes room.
func (h *History) addRelease(s *series, name string, nowMS int64) {
	name = strings.ToValidUTF8(name[:min(len(name), maxReleaseBytes)], "")
	if slices.ContainsFunc(s.releases, func(r Release) bool { return r.Name == name }) {
		return
	}
	switch {
	case len(s.releases) < maxReleasesPerQueue && h.releases < maxReleases:
		h.releases++
	case len(s.releases) < 2: // the two releases of a rollout would replace each other all the time
		return
	default:
		s.releases = slices.Delete(s.releases, 0, 1)
	}
	s.releases = append(s.releases, Release{strings.Clone(name), nowMS})
}

// Releases returns the releases that first took a job of any of these queues at sinceMS or later,
// from oldest to newest.
func (h *History) Releases(sinceMS int64, queues ...string) (all []Release) {
	h.mu.Lock()
	defer h.mu.Unlock()
	firstMS := map[string]int64{}
	for _, queue := range queues {
		if s := h.queues[queue]; s != nil {
			for _, r := range s.releases {
				firstMS[r.Name] = min(r.FirstMS, cmp.Or(firstMS[r.Name], r.FirstMS))
			}
		}
	}
	for name, ms := range firstMS {
		if ms >= sinceMS {
			all = append(all, Release{name, ms})
		}
	}
	slices.SortFunc(all, func(a, b Release) int {
		return cmp.Or(cmp.Compare(a.FirstMS, b.FirstMS), cmp.Compare(a.Name, b.Name))
	})
	return all
}
