//go:build system

package relay

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/systemtest/harness"
	"github.com/fastqueue/fastqueue/systemtest/torture/nodes"
)

// TestSystemRelayKills kills two relays, the leader and the database while producers commit and roll back. A producer writes each
// body into a second table, too. That table decides what has committed, also if the producer has lost its connection.
func TestSystemRelayKills(t *testing.T) {
	t.Parallel()
	const producers, rounds = 4, 4
	o := startOutbox(t, 3)
	o.queue("jobs", client.QueueSettings{MaxLength: 10_000_000, DeduplicationWindow: 3600})
	o.queue("steps", client.QueueSettings{MaxLength: 10_000_000, DeduplicationWindow: 3600, FIFO: true})
	o.Exec("CREATE TABLE orders (queue text, body text PRIMARY KEY)")
	ctx, stop := context.WithCancel(t.Context())
	var producing sync.WaitGroup
	defer producing.Wait()
	defer stop()
	var commits, rollbacks atomic.Int64
	for producer := range producers {
		producing.Go(func() { produceRows(ctx, o.URL(), producer, &commits, &rollbacks) })
	}

	random := rand.New(rand.NewPCG(1, 1))
	relays := []*harness.Process{o.relay(), o.relay()}
	killRelay := func() {
		i := random.IntN(len(relays))
		must(t, relays[i].Kill())
		relays[i] = o.relay()
	}
	faults := []func(){killRelay, killRelay, killRelay, killRelay,
		func() { o.Kill(); o.Start() },
		func() {
			leader := o.c.MustWaitLeader()
			leader.MustKill()
			o.c.MustWaitLeader()
			leader.MustStart()
			leader.MustWaitReady()
		},
	}
	for range rounds {
		for _, i := range random.Perm(len(faults)) {
			// Each fault hits relays that are at work.
			o.Await("SELECT count(*) FROM pg_stat_activity WHERE application_name = 'fastqueue relay'", "2")
			want := commits.Load() + 20 + random.Int64N(50)
			harness.Eventually(t, "producers commit", func() error {
				if commits.Load() < want {
					return fmt.Errorf("%d of %d commits", commits.Load(), want)
				}
				return nil
			})
			faults[i]()
		}
	}
	stop()
	producing.Wait()
	o.Await("SELECT count(*) FROM pg_stat_activity WHERE application_name = 'producer'", "0")
	o.Await(countRows, "0")

	for _, queue := range []string{"jobs", "steps"} {
		rows, _ := o.Connect().Query(t.Context(), "SELECT body FROM orders WHERE queue = $1", queue)
		committed, err := pgx.CollectRows(rows, pgx.RowTo[string])
		must(t, err)
		jobs, last := o.take(queue), map[string]string{}
		for _, body := range jobs {
			group, _, _ := strings.Cut(body, "/")
			if queue == "steps" && body <= last[group] {
				t.Fatalf("%s comes after %s", body, last[group])
			}
			last[group] = body
		}
		slices.Sort(committed)
		if slices.Sort(jobs); len(jobs) == 0 || !slices.Equal(jobs, committed) {
			t.Errorf("%s: %d committed rows differ from %d jobs", queue, len(committed), len(jobs))
		}
		t.Logf("%s: %d rows", queue, len(committed))
	}
	if rollbacks.Load() == 0 {
		t.Error("no transaction was rolled back")
	}
	t.Logf("%d commits, %d rollbacks, %d kills", commits.Load(), rollbacks.Load(), rounds*len(faults))
}

// produceRows runs transactions until ctx ends. They stay open for a random time, so they commit in another order than they insert.
func produceRows(ctx context.Context, url string, producer int, commits, rollbacks *atomic.Int64) {
	random := rand.New(rand.NewPCG(2, uint64(producer)))
	for n := 0; ctx.Err() == nil; nodes.Pause(ctx, 20*time.Millisecond) {
		conn, err := pgx.Connect(ctx, url+"&application_name=producer")
		if err != nil {
			continue
		}
		for err == nil {
			n++
			_, err = conn.Exec(ctx, fmt.Sprintf(`BEGIN;
				WITH made AS (INSERT INTO orders SELECT '%s', '%d/%09d/' || i FROM generate_series(10, %d) i RETURNING *)
				INSERT INTO fastqueue_outbox (queue, body, message_group) SELECT queue, body, '%[2]d' FROM made ORDER BY body`,
				[]string{"jobs", "steps"}[random.IntN(2)], producer, n, 10+random.IntN(20)))
			nodes.Pause(ctx, time.Duration(random.Int64N(int64(20*time.Millisecond))))
			end, count := "COMMIT", commits
			if random.IntN(3) == 0 {
				end, count = "ROLLBACK", rollbacks
			}
			if err == nil {
				if _, err = conn.Exec(ctx, end); err == nil {
					count.Add(1)
				}
			}
		}
		_ = conn.Close(context.Background())
	}
}
