//go:build system

package relay

import (
	"context"
	"database/sql"
	"fmt"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/client"
)

// Each language has a program that runs 500 transactions with its library, one after the other and 10 ms
// apart. It finds the database in DATABASE_URL, needs no cluster, and exits with 0. Transaction n, from 0 on:
//
//  1. sends a job with the payload n to the queue shop.review, with the key "k<n>" and if_exists once,
//  2. for an even n, signals "approval" to that key with the value 1 and then with 2; for an odd n, cancels the key,
//  3. rolls back if n is divisible by 3, and otherwise commits.
const transactions = 500

// A transactionProgram returns when it has ended.
type transactionProgram func(t *testing.T, databaseURL string) error

// TestSystemRelayTransactions kills the relay and the leader while the programs run.
func TestSystemRelayTransactions(t *testing.T) {
	t.Parallel()
	programs := map[string]transactionProgram{
		"SQL":        transactionsInSQL,
		"Go":         transactionsInGo,
		"Python":     transactionsInPython,
		"TypeScript": transactionsInTypeScript(installProject(t, "express")), // that project has pg
		"Java":       transactionsInJava,
	}
	for language, program := range programs {
		t.Run(language, func(t *testing.T) {
			o := startOutbox(t, 3)
			o.queue("shop.review", client.QueueSettings{KeepFinished: 3_600})
			ended := make(chan error, 1)
			go func() { ended <- program(t, o.URL()) }()
			o.Await("SELECT count(*) > 20 FROM fastqueue_outbox", "true")
			for kills := 0; kills < 3 || len(ended) == 0; kills++ {
				relay := o.relay("--allow-cancel")
				relay.Says("each row becomes one job")
				if kills%3 == 1 {
					leader := o.c.MustWaitLeader()
					leader.MustKill()
					o.c.MustWaitLeader()
					leader.MustStart()
					leader.MustWaitReady()
				}
				time.Sleep(time.Duration(kills%5) * 10 * time.Millisecond)
				must(t, relay.Kill())
				o.insert("shop.review", "", "", "keeps the next relay busy")
			}
			must(t, <-ended)
			o.relay("--allow-cancel")
			o.Await(countRows, "0")
			o.wantCommittedTransactions()
		})
	}
}

func (o *outbox) wantCommittedTransactions() {
	got := map[string][]string{}
	for _, state := range []client.State{client.Ready, client.Cancelled} {
		for job, err := range o.api.Peek(o.t.Context(), "shop.review", client.Filter{State: state}) {
			must(o.t, err)
			job, err = o.api.PeekOne(o.t.Context(), "shop.review", client.ByID(job.MessageID))
			must(o.t, err)
			got[job.Key] = append(got[job.Key], fmt.Sprint(job.Body, " ", state, " ", signals(job)))
		}
	}
	for n := range transactions {
		want := []string{fmt.Sprint(n, " ready [1 2]")}
		if n%3 == 0 {
			want = nil
		} else if n%2 == 1 {
			want = []string{fmt.Sprint(n, " cancelled []")}
		}
		if key := "k" + strconv.Itoa(n); !slices.Equal(got[key], want) {
			o.t.Errorf("the key %s has the jobs %q, want %q", key, got[key], want)
		}
	}
}

// transactionsInSQL is the program of a language without a library.
func transactionsInSQL(t *testing.T, databaseURL string) error {
	db, err := sql.Open("pgx", databaseURL)
	if err != nil {
		return err
	}
	defer db.Close()
	for n := range transactions {
		if err := transactionInSQL(t.Context(), db, n); err != nil {
			return err
		}
		time.Sleep(10 * time.Millisecond)
	}
	return nil
}

func transactionInSQL(ctx context.Context, db *sql.DB, n int) error {
	rows := [][2]string{{strconv.Itoa(n), `"IfExists": "once"`}, {"", cancelOf}}
	if n%2 == 0 {
		rows = append(rows[:1], [2]string{"1", signalOf}, [2]string{"2", signalOf})
	}
	tx, err := db.BeginTx(ctx, nil)
	if err != nil {
		return err
	}
	for _, r := range rows {
		options := fmt.Sprintf(`{"fastqueue.options": {"MessageDeduplicationId": "k%d", %s}}`, n, r[1])
		if _, err := tx.ExecContext(ctx, "INSERT INTO fastqueue_outbox (queue, body, attributes) VALUES ('shop.review', $1, $2)", r[0], options); err != nil {
			return err
		}
	}
	if n%3 == 0 {
		return tx.Rollback()
	}
	return tx.Commit()
}
