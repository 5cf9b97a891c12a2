package trial

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"strings"

	"github.com/fastqueue/fastqueue/client/admin"
	"github.com/fastqueue/fastqueue/systemtest/torture/load"
	"github.com/fastqueue/fastqueue/systemtest/torture/nodes"
)

// checkHashes compares the state hashes of all nodes: the latest ones and those of every 1,000th
// log entry (I6).
func (r *round) checkHashes(ctx context.Context) {
	var views []admin.Cluster
	err := nodes.Until(ctx, nodes.Timeout, "all nodes applied the same entries", func() error {
		views = nil
		for _, n := range r.cluster.Nodes {
			v, err := n.View(ctx)
			if err != nil {
				return err
			}
			views = append(views, v)
		}
		if !sameIndex(views) {
			return errors.New("nodes applied different numbers of entries")
		}
		return nil
	})
	if err != nil {
		r.result.inconclusive("state hashes were not compared: %v", err)
	}
	for _, difference := range differences(views) {
		r.result.violation("I6 replicas differ: %s", difference)
	}
}

func sameIndex(views []admin.Cluster) bool {
	var index uint64
	for i, v := range views {
		last := len(v.StateHashes) - 1
		if last < 0 || i > 0 && v.StateHashes[last].Index != index {
			return false
		}
		index = v.StateHashes[last].Index
	}
	return true
}

// differences describes the entries after which two nodes have different state hashes.
func differences(views []admin.Cluster) (all []string) {
	type seen struct{ node, hash string }
	at := map[uint64]seen{}
	for _, v := range views {
		for _, h := range v.StateHashes {
			first, known := at[h.Index]
			switch {
			case !known:
				at[h.Index] = seen{v.Node, h.Hash}
			case first.hash != h.Hash:
				all = append(all, fmt.Sprintf("after entry %d, %s has the state hash %s, but %s has %s", h.Index, first.node, first.hash, v.Node, h.Hash))
			}
		}
	}
	return all
}

const (
	killedBySignal = -1
	exitDiverged   = 77 // cluster.ExitDiverged
)

// checkExitCodes finds nodes that stopped although no fault was expected to stop them (I6, I9).
func (r *round) checkExitCodes() {
	for _, n := range r.cluster.All() {
		for _, p := range n.Processes() {
			code, ended := p.ExitCode()
			switch {
			case !ended || code == 0 || code == killedBySignal || r.scene.Expected(p):
			case code == exitDiverged:
				r.result.violation("I6 replicas differ: %s exited with code %d:\n%s", n.Name, code, p.LastOutput())
			default:
				r.result.violation("I9 liveness: %s exited with code %d:\n%s", n.Name, code, p.LastOutput())
			}
		}
	}
}

// checkCases makes a round inconclusive if a check from I25 on had nothing to look at.
func (r *round) checkCases() {
	if r.Load.Named+r.Load.Replacers+r.Load.Rates+r.Load.Steps+r.Load.Topics == 0 {
		return
	}
	cases := r.load.History().Cases()
	r.logf("checked %s", cases)
	if missing := cases.Missing(); len(missing) > 0 {
		r.result.inconclusive("the history has no %s", strings.Join(missing, ", no "))
	}
}

// unused returns what a load should have sent on streams, but has not.
func unused(t load.Traffic, o load.Options) (missing []string) {
	for _, kind := range []struct {
		name   string
		count  int
		wanted bool
	}{
		{"sends", t.Sends, true}, {"deletes", t.Deletes, true}, {"returns", t.Returns, o.Mixed > 0}, {"lease changes", t.Changes, o.Mixed > 0},
		{"pushed jobs", t.Jobs, o.Subscribers > 0}, {"repeated writes", t.Repeats, true},
	} {
		if o.Streams && kind.wanted && kind.count == 0 {
			missing = append(missing, kind.name)
		}
	}
	return missing
}

// checkLogs searches the logs of the nodes for secrets (I11).
func (r *round) checkLogs() {
	for _, n := range r.cluster.All() {
		text, err := os.ReadFile(n.LogPath)
		if err != nil {
			r.result.inconclusive("read log of %s: %v", n.Name, err)
			continue
		}
		if found := secretIn(text, append(r.load.Secrets(), r.cluster.Token())); found != "" {
			r.result.violation("I11 secrecy: the log of %s contains a secret: %s", n.Name, found)
		}
	}
}

// secretIn returns the text around the first secret, or "".
func secretIn(text []byte, secrets []string) string {
	for _, secret := range secrets {
		if i := bytes.Index(text, []byte(secret)); secret != "" && i >= 0 {
			return string(text[max(0, i-100):min(len(text), i+len(secret)+20)])
		}
	}
	return ""
}
