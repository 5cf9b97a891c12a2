package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"time"
)

// writeOutput carries out the actions that write live output.
func writeOutput(ctx context.Context, w io.Writer, action, argument string) error {
	switch action {
	case "chatter":
		for i := 1; !exists(argument) && ctx.Err() == nil; i++ {
			fmt.Fprintln(w, i)
			time.Sleep(10 * time.Millisecond)
		}
		fmt.Fprintln(w, "last")
	case "flood":
		fmt.Fprintln(w, strings.Repeat(strings.Repeat("€", 341)+"\n", number(argument))+"last")
	case "spill":
		fmt.Fprintln(w, argument)
		return errors.New("spilled")
	default:
		fmt.Fprintln(w, argument)
	}
	return nil
}

// linger runs until it is told to end, and then for some more time.
func linger(ctx context.Context, name string, more time.Duration) error {
	err := until(ctx, name, func() bool { return false })
	time.Sleep(more)
	fmt.Println("left", name)
	return err
}
