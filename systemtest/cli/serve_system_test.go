//go:build system

package cli

import (
	"errors"
	"net/http"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/client/admin"
	"github.com/fastqueue/fastqueue/systemtest/fixture"
	"github.com/fastqueue/fastqueue/systemtest/harness"
	"github.com/fastqueue/fastqueue/systemtest/torture/nodes"
)

func TestSystemJoinErrors(t *testing.T) {
	t.Parallel()
	c := harness.StartCluster(t, 1)
	target := c.Members[0].Peer
	join := func(t *testing.T, target, token, dataDir string) *harness.Process {
		return harness.StartProcess(t, "join", c.Binary, []string{"FASTQUEUE_JOIN_TOKEN="}, []string{"join", target, "--token", token,
			"--data-dir", dataDir, "--http-addr", fixture.FreeAddress(t), "--cluster-addr", fixture.FreeAddress(t), "--node-name", "stranger"})
	}
	t.Run("wrong token", func(t *testing.T) {
		harness.Refusal(t, join(t, target, nodes.JoinToken+"x", t.TempDir()), "token")
	})
	t.Run("token too short", func(t *testing.T) {
		harness.Refusal(t, join(t, target, "swordfish", t.TempDir()), "token")
	})
	t.Run("nobody there", func(t *testing.T) {
		nobody := fixture.FreeAddress(t)
		harness.Refusal(t, join(t, nobody, nodes.JoinToken, t.TempDir()), nobody)
	})
	t.Run("another cluster's data", func(t *testing.T) {
		other := harness.StartCluster(t, 1)
		other.Members[0].MustKill()
		harness.Refusal(t, join(t, target, nodes.JoinToken, other.Members[0].DataDir), "cluster")
		if _, err := os.Stat(filepath.Clean(other.Members[0].DataDir)); err != nil {
			t.Errorf("the other cluster's data: %v", err)
		}
		other.Members[0].MustStart()
		other.Members[0].MustWaitReady()
	})
}

func TestSystemJoinRestartsAMember(t *testing.T) {
	t.Parallel()
	c := harness.StartCluster(t, 3)
	joined := c.Members[2]
	for _, verb := range [][]string{joined.Command, {"serve"}} {
		joined.MustKill()
		joined.Command = verb
		joined.MustStart()
		joined.MustWaitReady()
	}
	c.MustWaitVoters(3)
	c.MustCreateQueue("orders", time.Second)
}

// TestSystemRegistration lets anybody make a user where it is open, and admins alone where it is
// closed.
func TestSystemRegistration(t *testing.T) {
	t.Parallel()
	for registration, allowed := range map[string]bool{"open": true, "closed": false} {
		t.Run(registration, func(t *testing.T) {
			c := harness.StartCluster(t, 1, "--registration", registration)
			err := admin.New(c.MustNewClient(client.Config{URLs: []string{c.Members[0].URL()}})).Register(t.Context(), "somebody", harness.AdminPassword)
			if e, refused := errors.AsType[*client.Error](err); allowed && err != nil || !allowed && (!refused || e.Status != http.StatusForbidden) {
				t.Errorf("registration: %v; want it allowed: %t", err, allowed)
			}
			if err := admin.New(c.Members[0].API()).Register(t.Context(), "colleague", harness.AdminPassword); err != nil {
				t.Errorf("registration by an admin: %v", err)
			}
		})
	}
}
