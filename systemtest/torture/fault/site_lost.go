package fault

import (
	"context"
	"encoding/json/v2"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/fastqueue/fastqueue/client/admin"
	"github.com/fastqueue/fastqueue/systemtest/torture/history"
	"github.com/fastqueue/fastqueue/systemtest/torture/nodes"
	"github.com/fastqueue/fastqueue/systemtest/torture/proxy"
)

// siteDelay is half of the round trip to the second site.
const siteDelay = 40 * time.Millisecond

// siteLost adds a standby, kills all voters, and restores the standby at its own address. The voters then return, so that
// the load can continue, and the history checks the messages of the restored cluster.
type siteLost struct {
	kind
	injections int
}

func newSiteLost() Fault {
	about := "all voters are killed, their standby is restored as a new cluster, and the voters return"
	return &siteLost{kind: kind{name: "site-lost", description: about, maxOutage: defaultMaxOutage}}
}

// Inject implements Fault.
func (f *siteLost) Inject(ctx context.Context, s *Scene) (e Evidence, err error) {
	standby, closeLink, err := s.addStandby(ctx)
	if err != nil {
		return e, err
	}
	defer func() { err = errors.Join(err, closeLink()) }()
	leader, err := s.Cluster.WaitLeader(ctx)
	if err != nil {
		return e, err
	}
	followers := s.Cluster.Others(leader)
	// A leader without followers writes entries that the next leader replaces.
	stalled := [][]*nodes.Node{followers, {standby}, nil}[f.injections%3]
	f.injections++
	e, err = s.inject(ctx, func() error { return s.loseSite(ctx, stalled) })
	if err != nil {
		return e, err
	}
	if err := standby.Kill(); err != nil {
		return e, err
	}
	second, last, err := s.restoreStandby(ctx, standby)
	defer func() { err = errors.Join(err, second.Close()) }()
	if err != nil {
		return e, fmt.Errorf("restore the standby in %s: %w", second.Dir, err)
	}
	returned := time.Now()
	if err := s.restart(ctx, followers...); err != nil {
		return e, err
	}
	if err := s.restart(ctx, leader); err != nil {
		return e, err
	}
	if err := s.outageFrom(ctx, &e, f.maxOutage, returned, returned); err != nil {
		return e, err
	}
	messages, err := s.inspectSecondSite(ctx, second.Nodes[0], history.Span{Start: last, End: e.injected})
	if err != nil {
		return e, fmt.Errorf("the cluster in %s: %w", second.Dir, err)
	}
	e.Details = fmt.Sprintf("the site was lost with %d requests in flight and %d stalled nodes; the last entry of %s was %s older, and it had %d messages",
		e.InFlight, len(stalled), standby.Name, e.injected.Sub(last).Round(time.Millisecond), messages)
	return e, errors.Join(s.remove(ctx, standby), second.Close(), os.RemoveAll(second.Dir), standby.Wipe())
}

// addStandby starts a standby and waits until it has caught up. Outside of network namespaces, it is behind a slow link.
func (s *Scene) addStandby(ctx context.Context) (n *nodes.Node, closeLink func() error, err error) {
	c := s.Cluster
	isProxy := func(flag string) bool { return strings.HasPrefix(flag, advertiseProxy) }
	if n, err = c.Add(append(slices.DeleteFunc(slices.Clone(c.Nodes[0].Flags), isProxy), "--standby")...); err != nil {
		return nil, nil, err
	}
	c.Drop(n) // it is no voter
	n.Command, n.Binary, closeLink = c.JoinCommand(n), c.Nodes[0].Binary, func() error { return nil }
	if n.Launch == nil {
		link, err := proxy.Listen("127.0.0.1:0", proxy.To(n.Peer), s.Random.Uint64())
		if err != nil {
			return nil, nil, err
		}
		link.Set(proxy.Late(siteDelay, 0))
		n.Flags, closeLink = append(n.Flags, advertiseProxy+link.Addr()), link.Close
	}
	if err = n.Start(); err == nil {
		err = n.Process().WaitOutput(ctx, "joined")
	}
	if err != nil {
		return nil, nil, errors.Join(err, closeLink())
	}
	return n, closeLink, nil
}

// loseSite pauses some nodes for a moment, and then kills all voters at once.
func (s *Scene) loseSite(ctx context.Context, stalled []*nodes.Node) error {
	for _, n := range stalled {
		if err := n.Signal(syscall.SIGSTOP); err != nil {
			return err
		}
	}
	nodes.Pause(ctx, time.Duration(200+s.Random.IntN(300))*time.Millisecond)
	var errs []error
	for _, n := range s.Cluster.Nodes {
		errs = append(errs, n.Signal(syscall.SIGKILL))
	}
	for _, n := range s.Cluster.Nodes {
		errs = append(errs, n.Kill())
	}
	return errors.Join(errs...)
}

// restoreStandby starts a paused cluster of one node, and returns the time that the restore has reported. Always close the cluster.
func (s *Scene) restoreStandby(ctx context.Context, standby *nodes.Node) (c *nodes.Cluster, last time.Time, err error) {
	c = &nodes.Cluster{Binary: s.Cluster.Binary, Dir: standby.DataDir + "-restored"}
	var flags []string
	if i := slices.Index(standby.Flags, "--log-store"); i >= 0 { // the restore keeps it
		flags = slices.Clone(standby.Flags[i : i+2])
	}
	n, err := c.Add(flags...)
	if err != nil {
		return c, last, err
	}
	if n.Binary = standby.Binary; standby.Launch == nil {
		n.Peer = standby.Peer // the old leader will call it
	}
	report, err := restoreInto(ctx, c, standby.DataDir, "--paused", "--output=json")
	if err != nil {
		return c, last, err
	}
	var restored struct {
		Time time.Time `json:"time"`
	}
	_, object, _ := strings.Cut(report, "{") // after warnings
	object, _, _ = strings.Cut(object, "\n}")
	if err := json.Unmarshal([]byte("{"+object+"}"), &restored); err != nil {
		return c, last, fmt.Errorf("%w: %s", err, report)
	}
	return c, restored.Time, c.Open(ctx)
}

// inspectSecondSite checks that the old nodes have not touched the restored cluster. It then ends its pause and records its messages.
func (s *Scene) inspectSecondSite(ctx context.Context, n *nodes.Node, lost history.Span) (messages int, err error) {
	v, err := admin.New(n.API()).Cluster(ctx)
	if err != nil {
		return 0, err
	}
	if !v.Paused || len(v.Members) != 1 || v.Leader != n.Name {
		s.Load.History().AddFinding(history.SiteDisturbed, fmt.Sprintf("after the return of the old nodes, it has %d members and says %q", len(v.Members), v.Summary))
	}
	if _, err := admin.New(n.API()).ResumeCluster(ctx); err != nil {
		return 0, err
	}
	return s.Load.TakeInventory(ctx, n.API(), history.Inventory{Span: lost, OfStandby: true})
}
