//go:build long

package cluster

import (
	"testing"
	"time"
)

func (c *virtualCluster) cutLink(a, b int, isCut bool) {
	c.network.hold(address(a), address(b), isCut)
	c.network.hold(address(b), address(a), isCut)
}

func TestBrokenNetworkLeavesNoSpare(t *testing.T) {
	t.Parallel()
	for fault, set := range map[string]func(c *virtualCluster, isOn bool){
		"a broken link to the leader":     func(c *virtualCluster, isOn bool) { c.cutLink(0, 1, isOn) },
		"a broken link between followers": func(c *virtualCluster, isOn bool) { c.cutLink(1, 2, isOn) },
		"a wrong MTU":                     func(c *virtualCluster, isOn bool) { c.network.dropLarge(address(2), isOn) },
	} {
		virtual(t, "wal", 3, nil, func(c *virtualCluster) {
			c.lead(0)
			time.Sleep(3 * time.Second)
			c.wantTolerance("before "+fault, 1)
			set(c, true)
			time.Sleep(5 * time.Second) // without a write
			c.wantTolerance("with "+fault, 0)
			set(c, false)
			time.Sleep(15 * time.Second)
			c.wantTolerance("after "+fault, 1)
		})
	}
}
