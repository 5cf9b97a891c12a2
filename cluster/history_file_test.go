package cluster

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/history"
)

func sentTo(h *history.History, queue string) (n uint32) {
	for _, s := range h.Samples(time.Now(), 60, queue) {
		n += s.Sent
	}
	return n
}

func TestHistoryIsSavedRegularlyAndAtShutdown(t *testing.T) {
	t.Parallel()
	virtual(t, "bolt", 1, nil, func(c *virtualCluster) {
		c.createQueue(0, "q")
		c.send(0, "q", "early")
		time.Sleep(historySaveInterval + time.Second)
		n := c.nodes[0]
		onDisk := historyStore{dir: n.config.DataDir, nodeID: n.ID(), log: n.log}
		if got := sentTo(onDisk.load(), "q"); got != 1 {
			c.t.Errorf("a crash would keep %d sends, want 1", got)
		}
		c.send(0, "q", "late")
		c.stop(0)
		c.start(0)
		c.send(0, "q", "after the restart")
		if got := sentTo(c.nodes[0].History(), "q"); got != 3 {
			c.t.Errorf("the history has %d sends, want 3", got)
		}
	})
}

func TestUnusableHistoryGivesOneWarning(t *testing.T) {
	h := &history.History{}
	h.Update(1, func() {
		h.Record("q", time.Now().UnixMilli(), history.States{}, &history.Activity{Events: history.Events{Sent: 1}})
	})
	own, _ := h.Encode("n1")
	foreign, _ := h.Encode("n2")
	for name, c := range map[string]struct {
		content        []byte
		sent, warnings int
	}{
		"intact": {own, 1, 0}, "missing": {nil, 0, 0}, "empty": {[]byte{}, 0, 1}, "cut": {own[:len(own)/2], 0, 1},
		"foreign": {foreign, 0, 1}, "of a shell": {[]byte("ls -l\ncd /var/lib/fastqueue\n"), 0, 1},
	} {
		var log bytes.Buffer
		s := historyStore{dir: t.TempDir(), nodeID: "n1", log: hclog.New(&hclog.LoggerOptions{Output: &log})}
		unfinished := filepath.Join(s.dir, "."+historyFile+"-123")
		err := os.WriteFile(unfinished, own, 0o600)
		if c.content != nil && err == nil {
			err = os.WriteFile(filepath.Join(s.dir, historyFile), c.content, 0o600)
		}
		if err != nil {
			t.Fatal(err)
		}
		if sent := sentTo(s.load(), "q"); int(sent) != c.sent || strings.Count(log.String(), "[WARN]") != c.warnings {
			t.Errorf("%s: %d sends, and the log %q", name, sent, &log)
		}
		if _, err := os.Stat(unfinished); err == nil {
			t.Errorf("%s: an unfinished file stays", name)
		}
	}
}

func TestMetricsOfAttempts(t *testing.T) {
	t.Parallel()
	virtual(t, "bolt", 1, measured, func(c *virtualCluster) {
		c.createQueue(0, "q")
		take := func() *fsmpb.Receipt {
			command := receiveCommand("q", 1)
			command.GetReceiveMessage().VisibilityTimeoutS = new(uint32(3_600))
			r := c.propose(0, command).GetReceive()
			return &fsmpb.Receipt{Queue: r.Queue, Number: r.Deliveries[0].Number, Delivery: r.Deliveries[0].Delivery}
		}
		c.send(0, "q", "succeeds")
		done := &fsmpb.DeleteMessage{Queue: "q", Receipts: []*fsmpb.Receipt{take()}}
		time.Sleep(7 * time.Second)
		c.propose(0, &fsmpb.Command{Op: &fsmpb.Command_DeleteMessage{DeleteMessage: done}})
		c.send(0, "q", "fails, and then hangs")
		for range 4 {
			failure := &fsmpb.ReturnMessage{Queue: "q", Returns: []*fsmpb.MessageReturn{{Receipt: take(), Error: "e", DelayS: new(uint32)}}}
			c.propose(0, &fsmpb.Command{Op: &fsmpb.Command_ReturnMessage{ReturnMessage: failure}})
		}
		time.Sleep(10 * time.Second)
		take()
		time.Sleep(20 * time.Second)
		for name, want := range map[string]int{
			"queue_done_jobs_total": 1, "queue_run_seconds_total": 7, "queue_failed_attempts_total": 4,
			"queue_no_progress_seconds": 20, "queue_failing_seconds": 30,
		} {
			if got := c.nodes[0].must(c.t, name, "queue=q"); int(got+0.5) != want { // the time is virtual
				c.t.Errorf("%s is %v, want %d", name, got, want)
			}
		}
	})
}
