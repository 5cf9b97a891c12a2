package fault

import (
	"context"
	"errors"
	"fmt"
	"net"
	"path/filepath"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/fastqueue/fastqueue/systemtest/torture/netns"
	"github.com/fastqueue/fastqueue/systemtest/torture/nodes"
	"github.com/fastqueue/fastqueue/systemtest/torture/proxy"
)

// Ports of a node in its own namespace.
const (
	spaceHTTP = 9080
	spacePeer = 9081
)

// testNetwork contains a proxy for the API of each node. If a fault needs it, each node also runs
// in its own network namespace.
type testNetwork struct {
	mu      sync.Mutex // nodes can be added at any time
	users   int        // faults that have not called release
	seed    uint64
	network *netns.Network
	names   *netns.NameServer   // nil unless the nodes have host names
	spaces  map[*nodes.Node]int // number of each node in network
	proxies map[*nodes.Node]*proxy.Proxy
}

// networkFaults returns all faults between nodes, and between nodes and clients.
func networkFaults() []Fault {
	w := newTestNetwork()
	return slices.Concat(newPartitions(w), newBadLinks(w), []Fault{newLostResponses(w)}, newClientLinks(w),
		[]Fault{newWrongMTU(w), newSlowCatchUp(w), newSilentDNS(w)})
}

func newTestNetwork() *testNetwork {
	return &testNetwork{spaces: map[*nodes.Node]int{}, proxies: map[*nodes.Node]*proxy.Proxy{}}
}

// useNames makes the next call of prepare give host names to all nodes.
func (w *testNetwork) useNames(s *Scene) (err error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.names, err = netns.NewNameServer(filepath.Join(s.Cluster.Dir, "resolv.conf"))
	return err
}

// prepare creates the proxies and, if requested, the network. It also handles nodes that are added
// later.
func (w *testNetwork) prepare(s *Scene, network bool) (release func() error, err error) {
	if err := s.requireLink("proxies for the API, or network namespaces"); err != nil {
		return nil, err
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.users++; w.users == 1 {
		w.seed = s.Random.Uint64()
	}
	if network && w.network == nil {
		if w.network, err = netns.Open(0, w.seed); err != nil {
			return w.release, err
		}
		w.network.Distance, s.IsDelayed = s.RoundTrip/2, true
	}
	for _, n := range s.Cluster.Nodes {
		if err := w.place(n); err != nil {
			return w.release, err
		}
	}
	for _, n := range s.Cluster.Nodes { // the address of the first node has changed
		if n.Command[0] == "join" {
			n.Command = []string{"join", s.Cluster.Nodes[0].Peer}
		}
	}
	s.Cluster.OnAdd = func(n *nodes.Node) error {
		w.mu.Lock()
		defer w.mu.Unlock()
		return w.place(n)
	}
	return w.release, nil
}

// place moves a node before its first start. The caller must hold w.mu.
func (w *testNetwork) place(n *nodes.Node) error {
	if w.proxies[n] == nil {
		p, err := proxy.Listen("127.0.0.1:0", func(ctx context.Context) (*net.TCPConn, error) { return w.dial(ctx, n) }, w.seed+uint64(len(w.proxies)))
		if err != nil {
			return err
		}
		w.proxies[n], n.Address = p, p.Addr()
	}
	if w.network == nil {
		return nil
	}
	if _, placed := w.spaces[n]; !placed {
		i, err := w.network.Add()
		if err != nil {
			return err
		}
		w.spaces[n] = i
	}
	ns := w.network.Namespace(w.spaces[n])
	host := ns.Addr().String()
	if w.names != nil {
		var err error
		if host, err = w.names.Serve(ns); err != nil {
			return err
		}
		n.Prefix = w.names.Prefix()
	}
	n.Launch = ns.Start
	n.HTTP = net.JoinHostPort("127.0.0.1", strconv.Itoa(spaceHTTP))
	n.Peer = net.JoinHostPort(host, strconv.Itoa(spacePeer))
	return nil
}

// dial connects to the API of a node.
func (w *testNetwork) dial(ctx context.Context, n *nodes.Node) (*net.TCPConn, error) {
	w.mu.Lock()
	network := w.network
	i, placed := w.spaces[n]
	w.mu.Unlock()
	if placed {
		return network.Namespace(i).Dial(ctx, n.HTTP)
	}
	return proxy.To(n.HTTP)(ctx)
}

// release closes everything after the last fault has called it.
func (w *testNetwork) release() error {
	w.mu.Lock()
	w.users--
	last, network := w.users == 0, w.network
	w.mu.Unlock()
	if !last {
		return nil
	}
	var errs []error
	for _, p := range w.proxies {
		errs = append(errs, p.Close())
	}
	if w.names != nil {
		errs = append(errs, w.names.Close())
	}
	if network != nil {
		if failed := network.Failed(); failed > 0 {
			errs = append(errs, fmt.Errorf("%d packets were lost without a fault", failed))
		}
		errs = append(errs, network.Close())
	}
	return errors.Join(errs...)
}

// space returns the number of a node in the network.
func (w *testNetwork) space(n *nodes.Node) int {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.spaces[n]
}

// proxy returns the proxy for the API of a node.
func (w *testNetwork) proxy(n *nodes.Node) *proxy.Proxy {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.proxies[n]
}

// heal ends all network faults and waits until the cluster works again.
func (w *testNetwork) heal(ctx context.Context, s *Scene) error {
	w.clear()
	healed := time.Now()
	for _, n := range s.Cluster.Nodes {
		if !n.Running() {
			continue
		}
		if err := n.WaitReady(ctx); err != nil {
			return err
		}
	}
	return s.Load.WaitWriteAfter(ctx, healed)
}

// clear ends all network faults.
func (w *testNetwork) clear() {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, p := range w.proxies {
		p.Pass()
	}
	if w.network != nil {
		w.network.SetAll(netns.Rule{})
	}
}
