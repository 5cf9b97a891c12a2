package job

import (
	"bytes"
	"slices"
	"strings"
	"testing"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/cmd/fastqueue/cli"
)

func TestLineBatch(t *testing.T) {
	half := strings.Repeat("x", cli.MaxBodyBytes/2)
	tests := []struct {
		name   string
		bodies []string
		want   int // lines in the first request
	}{
		{"one too many", slices.Repeat([]string{"a"}, client.MaxBatch+1), client.MaxBatch},
		{"two halves", []string{half, half, "x"}, 2},
		{"one that fills it", []string{half + half, "x"}, 1},
	}
	for _, tc := range tests {
		var b lineBatch
		for i, body := range tc.bodies {
			m := client.Message{Body: body}
			if !b.fits(m) {
				break
			}
			b.add(m, i+1)
		}
		if len(b.messages) != tc.want {
			t.Errorf("%s: %d fit, want %d", tc.name, len(b.messages), tc.want)
		}
	}
	var b lineBatch
	heavy := client.Message{Body: "x", Attributes: map[string]client.Attribute{"k": client.StringAttribute(half)}}
	b.add(heavy, 1)
	if b.fits(heavy) {
		t.Error("two messages whose attributes fill a request are put into one")
	}
}

func TestReadBody(t *testing.T) {
	for n, ok := range map[int]bool{0: false, 1: true, cli.MaxBodyBytes: true, cli.MaxBodyBytes + 1: false} {
		got, err := ReadBody(bytes.NewReader(make([]byte, n))) // zeros are valid UTF-8
		if (err == nil) != ok || ok && len(got) != n || !ok && cli.ExitCode(err) != cli.ExitUsage {
			t.Errorf("%d bytes: read %d, %v", n, len(got), err)
		}
	}
}
