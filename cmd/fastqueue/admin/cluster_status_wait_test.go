package admin

import (
	"context"
	"errors"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/client/admin"
	"github.com/fastqueue/fastqueue/cmd/fastqueue/cli"
)

func TestStatusWaitsUntilARestartIsSafe(t *testing.T) {
	ready := func(name string) admin.Member { return admin.Member{Name: name, Voter: true, Up: true, Ready: true} }
	with := func(m admin.Member) look {
		return func(context.Context) (admin.Cluster, error) {
			return admin.Cluster{Leader: "n1", Members: []admin.Member{ready("n1"), m}}, nil
		}
	}
	fails := func(err error) look {
		return func(context.Context) (admin.Cluster, error) { return admin.Cluster{}, err }
	}
	good, down := with(ready("n2")), with(admin.Member{Name: "n2", Voter: true})
	hangs := func(ctx context.Context) (admin.Cluster, error) {
		<-ctx.Done()
		return admin.Cluster{}, &client.Error{Err: ctx.Err(), Outcome: client.Unknown}
	}
	noLeader := fails(&client.Error{Status: http.StatusServiceUnavailable, Detail: "no leader"})
	denied := fails(&client.Error{Status: http.StatusUnauthorized, Detail: "unknown key"})
	type phase struct {
		look look
		time time.Duration
	}
	const second, forever = time.Second, time.Hour
	for _, test := range []struct {
		name   string
		phases []phase
		took   time.Duration // rounded to seconds
		code   int
		says   string
	}{
		{"all is well", []phase{{good, forever}}, 5 * second, 0, ""},
		{"the first look is before the node goes down", []phase{{good, second}, {down, 3 * second}, {good, forever}}, 9 * second, 0, "n2 does not respond"},
		{"the node catches up", []phase{{with(admin.Member{Name: "n2", Voter: true, Up: true}), 10 * second}, {good, forever}}, 15 * second, 0, "n2 has not caught up"},
		{"writes fail", []phase{{with(admin.Member{Name: "n2", Voter: true, Up: true, WritesStalled: true}), forever}},
			60 * second, cli.ExitUnavailable, "writes through n2 fail"},
		{"a file is damaged", []phase{{with(admin.Member{Name: "n2", Voter: true, Up: true, Ready: true, Damaged: true}), forever}},
			60 * second, cli.ExitUnavailable, "n2 has a damaged file"},
		{"the node joins", []phase{{with(admin.Member{Name: "n2", Up: true}), 10 * second}, {good, forever}}, 15 * second, 0, "n2 is joining"},
		{"the leader changes", []phase{{noLeader, 2 * second}, {good, forever}}, 7 * second, 0, "no leader"},
		{"a starting node does not know the key", []phase{{denied, 2 * second}, {good, forever}}, 7 * second, 0, "unknown key"},
		{"nobody knows the key", []phase{{denied, forever}}, 5 * second, cli.ExitDenied, "unknown key"},
		{"the new version does not start", []phase{{down, forever}}, 60 * second, cli.ExitUnavailable, "n2 does not respond"},
		{"the node never stops", []phase{{with(admin.Member{Name: "n2", Voter: true, Draining: true}), forever}}, 60 * second, cli.ExitUnavailable, "n2 is stopping"},
		{"no URL responds", []phase{{hangs, forever}}, 60 * second, cli.ExitUnavailable, ""},
		{"the node crashes in a loop", []phase{{good, 4 * second}, {down, 2 * second}, {good, 4 * second}, {down, 2 * second}, {good, 4 * second}, {down, forever}},
			60 * second, cli.ExitUnavailable, "n2 does not respond"},
	} {
		synctest.Test(t, func(t *testing.T) {
			began := time.Now()
			now := func(ctx context.Context) (admin.Cluster, error) {
				at := time.Since(began)
				for _, p := range test.phases {
					if at -= p.time; at < 0 {
						return p.look(ctx)
					}
				}
				return admin.Cluster{}, errors.New("the test has no more phases")
			}
			var progress strings.Builder
			_, err := waitUntilReady(t.Context(), now, time.Minute, &progress)
			if took := time.Since(began).Round(second); cli.ExitCode(err) != test.code || took != test.took {
				t.Errorf("%s: %v after %s, want code %d after %s", test.name, err, took, test.code, test.took)
			}
			if !strings.Contains(progress.String(), test.says) {
				t.Errorf("%s: it says %q, want %q", test.name, progress.String(), test.says)
			}
		})
	}
}
