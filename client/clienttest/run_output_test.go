package clienttest_test

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/client/clienttest"
)

func TestRunRepeatsNoOutput(t *testing.T) {
	job := func(ctx context.Context, d client.Delivery) error {
		out := d.Output()
		fmt.Fprint(out, "a")
		if err := d.Do(ctx, "step", func(context.Context) error { _, err := fmt.Fprint(out, "b"); return err }); err != nil {
			return err
		}
		fmt.Fprint(out, "c")
		if err := d.Wait(ctx, "nap", time.Hour); err != nil {
			return err
		}
		fmt.Fprint(out, "d")
		if _, err := client.WaitFor[int](ctx, d, "go", client.Forever); err != nil {
			return err
		}
		fmt.Fprint(out, "e")
		if _, err := client.Call[int](ctx, d, "call", "q", client.Message{Body: "1"}); err != nil {
			return err
		}
		fmt.Fprint(out, "f")
		return nil
	}
	a := clienttest.Run(t.Context(), client.Delivery{}, job, clienttest.WithSignal("go", 1), clienttest.WithChildren("call", 1))
	if a.Err != nil || a.Output != "abcdef" {
		t.Errorf("the output is %q: %v", a.Output, a.Err)
	}
}

func TestRemovedWaitMutesNoNewStep(t *testing.T) {
	d := client.Delivery{Steps: []client.StepEntry{{Kind: client.KindSleep, Name: "removed"}}}
	a := clienttest.Run(t.Context(), d, func(ctx context.Context, d client.Delivery) error {
		fmt.Fprint(d.Output(), "a")
		err := d.Do(ctx, "step", func(context.Context) error { _, err := fmt.Fprint(d.Output(), "b"); return err })
		if err == nil {
			fmt.Fprint(d.Output(), "c")
		}
		return err
	})
	if a.Err != nil || a.Output != "bc" {
		t.Errorf("the output is %q: %v", a.Output, a.Err)
	}
}
