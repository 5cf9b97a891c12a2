package cluster

import (
	"fmt"
	"strings"
	"testing"
	"time"
)

func (c *virtualCluster) wantTolerance(when string, want int) {
	c.t.Helper()
	for i, n := range c.nodes {
		v := n.Cluster()
		if v.FailureTolerance() != want || strings.HasPrefix(v.Summary, "Healthy.") != (want == len(c.nodes)/2) {
			c.t.Errorf("%s, %s says %q, want a tolerance of %d", when, name(i), v.Summary, want)
		}
	}
}

func TestTransferKeepsTheSpare(t *testing.T) {
	t.Parallel()
	virtual(t, "wal", 3, nil, func(c *virtualCluster) {
		c.lead(0)
		time.Sleep(3300 * time.Millisecond)
		c.lead(1)
		time.Sleep(50 * time.Millisecond)
		c.wantTolerance("before the next poll", 1)
	})
}

func TestFollowerThatLacksAFewEntriesIsNoSpare(t *testing.T) {
	t.Parallel()
	withSyncTimes(t, func(c *virtualCluster, setSyncTime func(int, time.Duration)) {
		setSyncTime(2, 8*time.Second)
		c.send(0, "q", "job")
		time.Sleep(5 * time.Second)
		c.wantTolerance("while a disk hangs", 0)
		c.wantSummary(0, "Degraded.", "n2 has not caught up")
		setSyncTime(2, 0)
		time.Sleep(15 * time.Second)
		c.wantTolerance("after the write", 1)
	})
}

// For every set of broken links among five voters, the ready ones must all reach each other.
func TestReadyVotersReachEachOther(t *testing.T) {
	const voters = 5
	for links := range 1 << (voters * (voters - 1) / 2) {
		v, reported, isCut, bit := View{Leader: "0"}, map[string][]string{}, map[[2]int]bool{}, 1
		for a := range voters {
			id := fmt.Sprint(a)
			v.Members = append(v.Members, MemberView{ID: id, Name: id, Voter: true, Up: true, Ready: true, Leader: a == 0})
			for b := range a {
				if isCut[[2]int{a, b}] = links&bit != 0; links&bit != 0 {
					reported[id] = append(reported[id], fmt.Sprint(b))
				}
				bit <<= 1
			}
		}
		markBrokenLinks(v.Members, reported)
		for pair, cut := range isCut {
			if cut && v.Members[pair[0]].Ready && v.Members[pair[1]].Ready {
				t.Fatalf("with the broken links %v, both of %v are ready", reported, pair)
			}
		}
		if isOneLink := links != 0 && links&(links-1) == 0; isOneLink && v.FailureTolerance() != 1 || !v.Members[0].Ready {
			t.Fatalf("with the broken links %v, the status is %q", reported, summary(v))
		}
	}
}
