package console

import (
	"net/url"
	"strings"
	"testing"

	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
)

func TestWorkersAreNotBlamedForALimiter(t *testing.T) {
	p := fakePage(nil)
	for name, test := range map[string]struct {
		state *fsmpb.LimiterInfo
		idle  uint32
		want  flag
	}{
		"the limiter has room":           {&fsmpb.LimiterInfo{}, 1, isBehind},
		"the limiter is at its rate":     {&fsmpb.LimiterInfo{Limit: errcode.BlockedByRate}, 0, awaitsLimiter},
		"only waiting groups are left":   {&fsmpb.LimiterInfo{WaitingGroups: 1}, 1, awaitsLimiter},
		"other groups can lack a worker": {&fsmpb.LimiterInfo{WaitingGroups: 1}, 0, isBehind},
	} {
		q := p.newQueue(&fsmpb.QueueInfo{
			Name: "q", Ready: 1, OldestMs: 1, LongPolls: &test.idle, Limiter: test.state,
			Settings: &fsmpb.QueueSettings{MaxLength: 9, LimitedBy: "api"},
		})
		if q.Flag != test.want {
			t.Errorf("%s: the flag is %q, want %q", name, q.Flag.Text, test.want.Text)
		}
	}
}

func TestALimiterIsListedWithTheJobsOfItsMembers(t *testing.T) {
	p, sums := fakePage(nil), &fsmpb.LimiterInfo{Ready: 7, Leased: 3}
	limiter := p.newQueue(&fsmpb.QueueInfo{Limiter: sums, Settings: &fsmpb.QueueSettings{Limiter: 1}})
	member := p.newQueue(&fsmpb.QueueInfo{Ready: 2, Leased: 1, Limiter: sums, Settings: &fsmpb.QueueSettings{LimitedBy: "api"}})
	got := [...]uint64{limiter.ListedReady(), limiter.ListedLeased(), limiter.Ready, member.ListedReady(), member.ListedLeased()}
	if want := [...]uint64{7, 3, 0, 2, 1}; got != want {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestDialogsOfPauseAndResumeSayWhatHappens(t *testing.T) {
	p := fakePage(nil)
	p.Queues = []*queue{
		p.newQueue(&fsmpb.QueueInfo{Name: "api", Settings: &fsmpb.QueueSettings{Limiter: 1}}),
		p.newQueue(&fsmpb.QueueInfo{Name: "mail", Settings: &fsmpb.QueueSettings{}}),
	}
	for _, test := range []struct{ kind, queue, want string }{
		{"resume", "api", "Workers receive jobs again"},
		{"pause", "mail", "While a queue is paused, workers receive nothing."},
		{"resume", "mail", "Workers receive jobs again"},
	} {
		a := &action{page: p, Kind: test.kind, in: url.Values{"queue": {test.queue}}}
		if err := pauseQueues(a); err != nil || !strings.HasPrefix(a.Text, test.want) {
			t.Errorf("%s %s: the dialog says %q (%v), want %q", test.kind, test.queue, a.Text, err, test.want)
		}
	}
}
