package bench

import (
	"flag"
	"fmt"
	"maps"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/systemtest/harness"
	"github.com/fastqueue/fastqueue/systemtest/torture/nodes"
)

var noiseTime = flag.Duration("noise-time", 3*time.Second, "measuring time of a row in BenchmarkTeams")

// BenchmarkTeams measures what a quiet team sees while a team with a quota makes a mistake. Each row
// has a new cluster, and fails if the quiet team gets an error or loses data. It needs -benchtime 1x.
func BenchmarkTeams(b *testing.B) {
	var table []string
	during := map[string]latencies{}
	for _, m := range mistakes() {
		b.Run(m.name, func(b *testing.B) {
			row := measureMistake(b, m)
			table = append(table, row.markdown(m))
			during[m.name] = row.during
			b.ReportMetric(0, "ns/op")
			for name, samples := range row.during {
				b.ReportMetric(median(samples), name+"-ms")
			}
			b.ReportMetric(float64(len(row.during["send"])), "sends")
		})
	}
	fmt.Print("\nMedians of the quiet team in ms, before → during the mistake:\n\n",
		"| Mistake (callers) | Send | Status of a job | Peek | Slowest | Errors | Lost ",
		"| Noise | Log bytes per rejected send |\n",
		"|---|--:|--:|--:|--:|--:|--:|---|--:|\n", strings.Join(table, "\n"), "\n\n")
	if few, many := during[fewSenders], during[manySenders]; few != nil && many != nil {
		for _, name := range probes {
			fmt.Printf("Beside 100 senders, a %s takes %.2f times as long as beside 2.\n",
				name, median(many[name])/median(few[name]))
		}
	}
}

type teamsRow struct {
	before, during latencies
	errors, lost   int // in all phases, including the warm-up
	noiseSeconds   float64
	outcomes       map[string]int // of the flood
	logBytes       float64        // including the sends of the quiet team
}

func measureMistake(b *testing.B, m mistake) (row teamsRow) {
	// With spare threads, Go's scheduler need not queue a probe behind the writes of the flood.
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(runtime.NumCPU() + 8))
	c := harness.StartNodes(b, harness.Program(b), 3, "--metrics-open")
	quiet, noisy := newQuietTeam(b, c), newNoisyTeam(b, c)
	if m.prepare != nil {
		m.prepare(noisy)
		waitUntilIdle(b, c)
	}
	row.before = quiet.measure(func() { time.Sleep(*noiseTime / 3) })
	if m.action == nil {
		row.measureFlood(b, c, m, quiet, noisy)
	} else {
		row.during = quiet.measure(func() {
			began := time.Now()
			m.action(noisy)
			row.noiseSeconds = time.Since(began).Seconds()
			time.Sleep(*noiseTime/10 - time.Since(began)) // a purge alone is too short for a median
		})
	}
	quiet.createObjects()
	row.lost, row.errors = quiet.countLost(), len(quiet.errors)
	if row.lost+row.errors > 0 {
		b.Errorf("the quiet team lost %d jobs or results, and got %d errors: %v",
			row.lost, row.errors, quiet.errors[:min(row.errors, 3)])
	}
	return row
}

func (r *teamsRow) measureFlood(b *testing.B, c *nodes.Cluster, m mistake, quiet *quietTeam, noisy noisyTeam) {
	leader, err := c.WaitLeader(b.Context())
	must(b, err)
	logBytes := func() float64 { return nodeMetrics(b, leader)("fastqueue_wal_appended_bytes_total") }
	length := *noiseTime
	if m.storesSends() { // these rows get the fewest samples in a second
		length *= 2
	}
	f := &flood{request: m.request, apiKey: noisy.key.Key}
	stop := f.start(b.Context(), append([]*nodes.Node{leader}, c.Others(leader)...), m.callers)
	defer stop()
	quiet.measure(func() {
		// The first request of each caller can be on its way before the cluster rejects any.
		seen, responses := map[string]int{}, 0
		must(b, nodes.Until(b.Context(), harness.Patience, "the flood is "+m.outcome, func() error {
			for outcome, count := range f.takeOutcomes() {
				seen[outcome] += count
				responses += count
			}
			if seen[m.outcome] == 0 || responses < m.callers {
				return fmt.Errorf("the outcomes are %v", seen)
			}
			return nil
		}))
		time.Sleep(*noiseTime / 6)
	})
	bytesBefore := logBytes()
	f.takeOutcomes()
	began := time.Now()
	r.during = quiet.measure(func() { time.Sleep(length) })
	r.logBytes = logBytes() - bytesBefore
	r.outcomes, r.noiseSeconds = f.takeOutcomes(), time.Since(began).Seconds()
	stop()
	noisy.checkUsage(m, r.outcomes)
	happened := r.outcomes[m.outcome] > 0
	if m.storesSends() { // a send that times out can still be stored
		happened = r.logBytes >= megabyte
	}
	if !happened {
		b.Errorf("the flood should be %s, but got %v with %.0f log bytes", m.outcome, r.outcomes, r.logBytes)
	}
}

func (r *teamsRow) markdown(m mistake) string {
	line, slowest := "| "+m.name, 0.0
	for _, name := range probes {
		line += fmt.Sprintf(" | %.1f → %.1f", median(r.before[name]), median(r.during[name]))
		slowest = max(slowest, slices.Max(r.during[name]))
	}
	var noise []string
	for _, outcome := range slices.Sorted(maps.Keys(r.outcomes)) {
		noise = append(noise, fmt.Sprintf("%.0f/s %s", float64(r.outcomes[outcome])/r.noiseSeconds, outcome))
	}
	if m.action != nil {
		noise = append(noise, fmt.Sprintf("took %.0f ms", r.noiseSeconds*1e3))
	}
	perRejection := ""
	if m.request.isSend && !m.storesSends() {
		perRejection = fmt.Sprintf("%.0f", r.logBytes/float64(r.outcomes[m.outcome]))
	}
	return fmt.Sprintf("%s | %.0f | %d | %d | %s | %s |",
		line, slowest, r.errors, r.lost, strings.Join(noise, ", "), perRejection)
}
