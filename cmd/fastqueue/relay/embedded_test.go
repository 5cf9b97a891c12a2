package relay

import (
	"context"
	"net"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"
)

// overdueContext is a context whose deadline has passed, but whose timer has not fired yet.
type overdueContext struct{ context.Context }

func (overdueContext) Deadline() (time.Time, bool) { return time.Unix(1, 0), true }

func TestObstacleKeepsTheCauseAtTheTimeout(t *testing.T) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer listener.Close()
	const cause = "the table is missing"
	e := &Embedded{table: defaultTable, failure: cause}
	e.url.url = "postgres://shop@" + listener.Addr().String() + "/shop"
	if err := e.Check(); err != nil {
		t.Fatal(err)
	}
	e.options.Log = hclog.NewNullLogger()
	e.running.Store(New(e.options))

	if got := e.Obstacle(overdueContext{t.Context()}); got != cause {
		t.Errorf("the obstacle is %q, want %q", got, cause)
	}
}
