//go:build system

package console

import "testing"

// The login is the newest entry of the log, which a killed node applies again only when there is a leader.
func TestSystemLoginOutlastsARestartOfAllNodes(t *testing.T) {
	t.Parallel()
	b := startBrowser(t)
	b.logIn("admin")
	for _, n := range b.cluster.Nodes {
		b.must(n.Kill())
	}
	shown := b.cluster.Nodes[1]
	b.must(shown.Start())
	b.must(shown.WaitUnready(b.Context()))
	b.open("/queues")
	b.sees("cannot check your login")
	for _, n := range b.cluster.Others(shown) {
		b.must(n.Start())
	}
	b.sees("Log out")
	b.until("location.pathname == '/console/queues'")
}
