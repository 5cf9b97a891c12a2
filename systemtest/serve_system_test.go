//go:build system

package systemtest

import (
	"errors"
	"net/http"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/cmd/torture/nodes"
)

func TestSystemJoinErrors(t *testing.T) {
	c := startCluster(t, 1)
	target := c.nodes[0].Peer
	join := func(t *testing.T, target, token, dataDir string) *process {
		return startProcess(t, "join", c.Binary, []string{"FASTQUEUE_JOIN_TOKEN="}, []string{"join", target, "--token", token,
			"--data-dir", dataDir, "--http-addr", freeAddress(t), "--cluster-addr", freeAddress(t), "--node-name", "stranger"})
	}
	t.Run("wrong token", func(t *testing.T) {
		refusal(t, join(t, target, nodes.JoinToken+"x", t.TempDir()), "token")
	})
	t.Run("token too short", func(t *testing.T) {
		refusal(t, join(t, target, "swordfish", t.TempDir()), "token")
	})
	t.Run("nobody there", func(t *testing.T) {
		nobody := freeAddress(t)
		refusal(t, join(t, nobody, nodes.JoinToken, t.TempDir()), nobody)
	})
	t.Run("another cluster's data", func(t *testing.T) {
		other := startCluster(t, 1)
		other.nodes[0].kill()
		refusal(t, join(t, target, nodes.JoinToken, other.nodes[0].DataDir), "cluster")
		if _, err := os.Stat(filepath.Clean(other.nodes[0].DataDir)); err != nil {
			t.Errorf("the other cluster's data: %v", err)
		}
		other.nodes[0].start()
		other.nodes[0].waitReady()
	})
}

func TestSystemJoinRestartsAMember(t *testing.T) {
	c := startCluster(t, 3)
	joined := c.nodes[2]
	for _, verb := range [][]string{joined.Command, {"serve"}} {
		joined.kill()
		joined.Command = verb
		joined.start()
		joined.waitReady()
	}
	c.waitVoters(3)
	c.createQueue("orders", time.Second)
}

// TestSystemRegistration lets anybody make a user where it is open, and admins alone where it is
// closed.
func TestSystemRegistration(t *testing.T) {
	for registration, allowed := range map[string]bool{"open": true, "closed": false} {
		t.Run(registration, func(t *testing.T) {
			c := startCluster(t, 1, "--registration", registration)
			err := c.newClient(client.Config{URLs: []string{c.nodes[0].URL()}}).Register(t.Context(), "somebody", testPassword)
			if e, refused := errors.AsType[*client.Error](err); allowed && err != nil || !allowed && (!refused || e.Status != http.StatusForbidden) {
				t.Errorf("registration: %v; want it allowed: %t", err, allowed)
			}
			if err := c.nodes[0].API().Register(t.Context(), "colleague", testPassword); err != nil {
				t.Errorf("registration by an admin: %v", err)
			}
		})
	}
}
