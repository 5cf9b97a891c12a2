//go:build long

package worker

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/cmd/fastqueue/cli"
)

// The shell ends at once, and its child only some time later. With "set -m", that child has another process group.
func TestInterruptedCommandEndsWithItsLastProcess(t *testing.T) {
	const child = `(trap 'sleep 0.5; : >left; exit' TERM; : >began; for i in $(seq 600); do sleep 0.05; done) >/dev/null 2>&1 & wait`
	t.Setenv("CHILD", child)
	for _, command := range []string{child, "trap 'exit 0' TERM; " + child, `bash -c "set -m; $CHILD" 2>/dev/null`} {
		t.Chdir(t.TempDir())
		r := testRunner(t, command)
		ctx, interrupt := context.WithCancelCause(t.Context())
		go func() {
			for ctx.Err() == nil && !cli.FileExists("began") {
				time.Sleep(10 * time.Millisecond)
			}
			interrupt(client.ErrInterrupted)
		}()
		err := r.run(ctx, "jobs", &client.Delivery{})
		if !errors.Is(err, client.ErrInterrupted) || !cli.FileExists("left") {
			t.Errorf("%q: error %v; the child has ended: %t", command, err, cli.FileExists("left"))
		}
	}
}
