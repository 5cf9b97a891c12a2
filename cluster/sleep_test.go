package cluster

import (
	"context"
	"sync/atomic"
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/auth"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/limits"
)

// While a machine sleeps, its wall clock continues, but Go's monotonic clock, which all timers use,
// stops.
func TestLoginsAndDelaysWorkAfterSleep(t *testing.T) {
	t.Parallel()
	var slept atomic.Int64
	virtual(t, "wal", 3, func(c *Config) {
		c.Wall = func() time.Time { return time.Now().Add(time.Duration(slept.Load())) }
	}, func(c *virtualCluster) {
		c.createQueue(0, "q")
		delayed := sendCommand("q", "delayed")
		delayed.GetSendMessage().Messages[0].DelayS = new(uint32(600))
		c.propose(0, delayed)
		slept.Store(int64(8 * time.Hour))
		time.Sleep(30 * time.Second)
		if ready, _ := c.nodes[0].FSM().ReadyMessages("q"); ready != 1 {
			t.Error("a message is still delayed, hours after its time")
		}
		for i, n := range c.nodes {
			login, err := n.Propose(context.Background(), &fsmpb.Command{Op: &fsmpb.Command_Login{Login: &fsmpb.Login{User: admin}}})
			if err != nil {
				t.Fatalf("log in: %v, %v", login, err)
			}
			f, key := login.GetFamily(), auth.Key{ID: "k", Secret: make([]byte, 32)}
			claims := auth.Claims{Name: f.UserName, User: f.User, Version: f.UserVersion, Family: f.Id, Generation: f.Generation}
			token, failed := auth.SignAccess(key, claims, f.RotatedMs, limits.AccessTokenLife) // as httpd does
			if failed != nil {
				t.Fatal(failed)
			}
			if _, err := auth.ParseAccess([]auth.Key{key}, token, n.Now()); err != nil {
				t.Errorf("the new token of %s is %s old: %v", name(i), n.Now().Sub(time.UnixMilli(f.RotatedMs)), err)
			}
		}
	})
}
