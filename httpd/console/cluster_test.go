package console

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/cluster"
	"github.com/fastqueue/fastqueue/cluster/replica"
)

func TestHealthShowsTimeAhead(t *testing.T) {
	p := &page{Cluster: cluster.View{Leader: "a", Members: []cluster.MemberView{{Name: "a", Voter: true, Up: true, Ready: true}}}}
	if h := p.Health(); h.Class != "ok" || h.Details != "" {
		t.Errorf("with the right time: %+v", h)
	}
	p.Cluster.TimeAheadMs = 3 * 3_600_000
	if h := p.Health(); h.Class != "warn" || h.Answer[0] != "Wrong time." || !strings.Contains(h.Details, "3 hours ahead") {
		t.Errorf("three hours ahead: %+v", h)
	}
}

func TestHealthCountsOnlyReadyVoters(t *testing.T) {
	p := &page{Cluster: cluster.View{Leader: "a", Members: []cluster.MemberView{
		{Name: "a", Voter: true, Up: true, Ready: true}, {Name: "b", Voter: true, Up: true, Ready: true},
		{Name: "c", Voter: true, Up: true, Unreachable: []string{"b"}},
	}}}
	want := "Working. 3 of 3 nodes up. You can lose none."
	if h := p.Health(); h.Class != "warn" || strings.Join(h.Answer, " ") != want || h.Details != "c cannot reach b." {
		t.Errorf("with a broken link: %+v", h)
	}
}

func TestHealthShowsStandbysAndThePause(t *testing.T) {
	p := &page{Cluster: cluster.View{Leader: "a", Members: []cluster.MemberView{
		{Name: "a", Voter: true, Up: true, Ready: true}, {Name: "near", Standby: true, Up: true, LagSeconds: 0.2},
		{Name: "far", Standby: true, Up: true, LagSeconds: 40}, {Name: "gone", Standby: true},
	}}}
	h := p.Health()
	if h.Class != "ok" || h.Voters != 1 || len(h.Standbys) != 2 || !strings.Contains(h.Standbys[0], "far is 40") || !strings.Contains(h.Standbys[1], "gone is down") {
		t.Errorf("with three standbys: %+v", h)
	}
	p.Cluster.Paused = true
	if h := p.Health(); h.Class != "warn" || h.Answer[0] != "Paused." {
		t.Errorf("in a pause: %+v", h)
	}
}

func TestTimelineHasAGapWithoutALeader(t *testing.T) {
	p := fakePage(nil)
	ago := func(minutes time.Duration) time.Time { return p.Now.Add(-minutes * time.Minute) }
	p.Cluster = cluster.View{
		Members:       []cluster.MemberView{{ID: "a-1", Name: "a", Up: true}},
		LeaderChanges: []replica.LeaderChange{{ID: "a-1", At: ago(45)}, {At: ago(30)}, {ID: "a-1", At: ago(15)}},
	}
	data, err := members(p)
	if err != nil {
		t.Fatal(err)
	}
	var got []string
	for _, b := range data.(map[string]any)["Lanes"].(*lanes).Lanes[0].Bars {
		got = append(got, fmt.Sprintf("%.0f to %.0f", b.Left, b.Left+b.Width))
	}
	if fmt.Sprint(got) != "[75 to 100 25 to 50]" {
		t.Errorf("the node leads from %q percent", got)
	}
}
