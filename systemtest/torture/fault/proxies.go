package fault

import (
	"context"
	"errors"

	"github.com/fastqueue/fastqueue/systemtest/torture/nodes"
	"github.com/fastqueue/fastqueue/systemtest/torture/proxy"
)

// advertiseProxy is the flag with the address of a node's proxy.
const advertiseProxy = "--advertise-cluster="

// proxies forward the connections to the cluster ports. They work without root, but cannot be
// combined with network namespaces.
type proxies struct{ of map[*nodes.Node]*proxy.Proxy }

// Prepare implements Preparer for all faults with proxies.
func (p *proxies) Prepare(_ context.Context, s *Scene) (release func() error, err error) {
	if p.of != nil {
		return nil, nil
	}
	if err := s.requireLink("proxies for the cluster ports"); err != nil {
		return nil, err
	}
	p.of = map[*nodes.Node]*proxy.Proxy{}
	release = func() error {
		var errs []error
		for _, each := range p.of {
			errs = append(errs, each.Close())
		}
		return errors.Join(errs...)
	}
	for _, n := range s.Cluster.Nodes {
		address, err := nodes.FreeAddress()
		if err != nil {
			return release, err
		}
		each, err := proxy.Listen(address, proxy.To(n.Peer), s.Random.Uint64())
		if err != nil {
			return release, err
		}
		p.of[n] = each
		n.Flags = append(n.Flags[:len(n.Flags):len(n.Flags)], advertiseProxy+each.Addr())
	}
	return release, nil
}

// proxied marks faults that cannot be combined with network namespaces.
func (p *proxies) proxied() {}

// resets returns the number of reset connections.
func (p *proxies) resets() (n uint64) {
	for _, each := range p.of {
		n += each.Counters().Reset
	}
	return n
}

// lostBytes returns the number of dropped response bytes.
func (p *proxies) lostBytes() (n uint64) {
	for _, each := range p.of {
		n += each.Counters().Responses.Dropped
	}
	return n
}

// proxyFaults returns all faults with proxies, which they share.
func proxyFaults() []Fault {
	p := &proxies{}
	return []Fault{newCutResponses(p), newForgottenResponses(p)}
}
