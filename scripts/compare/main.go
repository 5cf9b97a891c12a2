package main

import (
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/signal"
	"strings"
	"syscall"
)

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	err := run(ctx, os.Args[1:], os.Stdout, os.Stderr)
	if err != nil && ctx.Err() != nil {
		err = errors.New("interrupted") // all later errors are only consequences
	}
	stop()
	if err != nil && !errors.Is(err, flag.ErrHelp) {
		fmt.Fprintln(os.Stderr, "compare:", err)
		os.Exit(1)
	}
}

// run runs the comparison and prints the report. It deletes its working directory at the end.
func run(ctx context.Context, args []string, out, progress io.Writer) (err error) {
	o, err := parseOptions(args)
	if err != nil {
		return err
	}
	work, err := os.MkdirTemp(o.dir, "compare-")
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(work)) }()
	c := circumstances{command: strings.Join(append([]string{"scripts/compare/run.sh"}, args...), " "), options: o}
	if c.machine, err = thisMachine(work); err != nil {
		return err
	}
	d, err := openDisk(work)
	if err != nil {
		return err
	}
	defer d.close()
	r := &results{disk: d, shapes: shapesOf(o.shapes), figures: map[string]map[string][]figure{}, waiting: map[string][]waitingFigure{}, budgets: map[string]budget{}}
	if r.contenders, err = contenders(ctx, o, work); err != nil {
		return err
	}
	measured := r.measureRounds(ctx, o, work, progress)
	if o.json {
		return errors.Join(measured, json.NewEncoder(out).Encode(r.figures))
	}
	if measured == nil && o.rounds > 0 {
		measured = r.measureBudget(ctx, o, work, progress)
	}
	if measured == nil && o.profiles != "" {
		measured = r.profileShapes(ctx, o, work, progress)
	}
	if measured == nil {
		measured = r.measureWaiting(ctx, o, work, progress)
	}
	if _, err := fmt.Fprint(out, report(r, c)); err != nil {
		return err
	}
	if measured != nil {
		return measured // the report still contains the earlier results
	}
	if n := r.failed(); n > 0 {
		return fmt.Errorf("%d operations of FastQueue failed, so the results are not valid and were not written", n)
	}
	if o.write {
		return write(o.tree, r, c)
	}
	return nil
}
