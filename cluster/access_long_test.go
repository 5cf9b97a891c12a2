//go:build long

package cluster

import (
	"context"
	"path/filepath"
	"testing"
)

// A node was off while the others were replaced. It accepts their successors because a member that is left reports them, or
// because a peer does. The test needs virtual time, because a leader rejects its own removal unless another voter responds within
// transferPingTimeout.
func TestNodeFindsReplacedMembers(t *testing.T) {
	t.Parallel()
	for name0, test := range map[string]struct {
		replaced []int
		peers    []string
	}{
		"one member is left": {[]int{0}, nil},
		"no member is left":  {[]int{0, 1}, []string{address(2), address(3), address(4)}},
	} {
		t.Run(name0, func(t *testing.T) {
			t.Parallel()
			var token string
			virtual(t, "bolt", 3, func(config *Config) { config.Peers, config.JoinToken = test.peers, token }, func(c *virtualCluster) {
				t := c.t
				token = c.token
				c.createQueue(0, "q")
				const away = 2
				c.stop(away)
				for i := 3; i < 5; i++ {
					c.nodes = append(c.nodes, &testNode{dir: filepath.Join(t.TempDir(), name(i))})
					c.start(i)
				}
				ctx, cancel := context.WithTimeout(context.Background(), testDeadline)
				defer cancel()
				for _, i := range test.replaced {
					if err := c.nodes[3].RemoveMember(ctx, name(i)); err != nil {
						t.Fatal(err)
					}
					c.stop(i)
				}
				c.send(3, "q", "job")
				n := c.open(away)
				if err := n.Start(); err != nil {
					t.Fatal(err)
				}
				eventually(t, "the node to catch up", func() bool {
					ready, ok := n.FSM().ReadyMessages("q")
					return ok && ready == 1
				})
			})
		})
	}
}
