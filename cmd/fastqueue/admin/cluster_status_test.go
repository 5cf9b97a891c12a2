package admin

import (
	"bytes"
	"testing"
	"text/tabwriter"

	"github.com/fastqueue/fastqueue/client/admin"
	"github.com/fastqueue/fastqueue/cmd/fastqueue/cli"
)

func TestStatusTable(t *testing.T) {
	v := admin.Cluster{
		Node: "node1", LeaderLastContactMs: 42_400, Summary: "No leader. 1 of 3 voters up, 2 are needed.",
		Members: []admin.Member{
			{Name: "node1", Voter: true, Up: true, HTTP: "https://n1:9080", AppliedIndex: 1234, DiskFree: 5 << 30, Version: "v1.0.0 0123456789abcdef"},
			{Name: "node2", Voter: true, HTTP: "http://n2:9080", Lag: 17, LagSeconds: 3.25, AppliedIndex: 1217, LastContactMs: 40_000, DiskFree: 900, DiskLow: true,
				ClockDifferenceMs: -12, Draining: true, PlainHTTP: true},
			{Name: "node3", HTTP: "https://n3:9080", LastContactMs: -1},
		},
	}
	var out bytes.Buffer
	w := tabwriter.NewWriter(&out, 0, 0, 2, ' ', 0)
	statusTable(w, &v)
	if err := w.Flush(); err != nil {
		t.Fatal(err)
	}
	const want = `No leader. 1 of 3 voters up, 2 are needed.

NODE   ROLE                UP   LAG  SECONDS  APPLIED  DISK FREE  VERSION         CLOCK   API
node1  follower            yes  0    0.0      1234     5.0 GiB    v1.0.0 0123456  +0 ms   https://n1:9080
node2  follower, stopping  NO   17   3.2      1217     900 B LOW  ?               -12 ms  http://n2:9080
node3  joining             NO   ?    ?        ?        ?          ?               ?       https://n3:9080

Without HTTPS (--plain-http): node2.

As seen by node1. Its last contact with a leader was 42s ago.
`
	if out.String() != want {
		t.Errorf("got\n%s\nwant\n%s", out.String(), want)
	}
}

func TestByteSize(t *testing.T) {
	for n, want := range map[uint64]string{0: "0 B", 1023: "1023 B", 1 << 10: "1.0 KiB", 1536: "1.5 KiB", 1 << 30: "1.0 GiB", 3 << 40: "3.0 TiB", 5 << 60: "5120.0 PiB"} {
		if got := cli.ShownBytes(n); got != want {
			t.Errorf("%d: %s, want %s", n, got, want)
		}
	}
}
