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
	"syscall"
)

func main() {
	if len(os.Args) > 1 && os.Args[1] == proxyCommand {
		fmt.Fprintln(os.Stderr, serveDelayProxy(os.Args[2:]))
		os.Exit(1)
	}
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

// run runs the comparison and prints the report.
func run(ctx context.Context, args []string, out, progress io.Writer) error {
	o, err := parseOptions(args)
	if err != nil {
		return err
	}
	file, o, err := openRecord(args, o)
	if err != nil {
		return err
	}
	r := file.results(o)
	var measured error
	if !file.Complete {
		measured = measure(ctx, o, r, file, progress)
	}
	if o.json {
		return errors.Join(measured, json.NewEncoder(out).Encode(r.figures))
	}
	if len(r.contenders) == 0 {
		return measured
	}
	c := file.circumstances(o)
	if _, err := fmt.Fprint(out, measurements(r, c)); err != nil {
		return err
	}
	if measured != nil { // the report still contains the other results
		return fmt.Errorf("%w\nTo measure what is missing, run: %s --from %s", measured, script, file.path)
	}
	if n := r.failed(); n > 0 {
		return fmt.Errorf("%d operations of FastQueue failed, so the results are not valid and were not written", n)
	}
	if o.write {
		return write(o.tree, r, c)
	}
	return nil
}

// measure measures all that the results lack, and saves them on the way. A part that fails does not
// stop the later ones. It deletes its working directory at the end.
func measure(ctx context.Context, o *options, r *results, file *record, progress io.Writer) (err error) {
	work, err := os.MkdirTemp(o.dir, "compare-")
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(work)) }()
	m, err := thisMachine(work)
	if err != nil {
		return err
	}
	if r.disk, err = openDisk(work); err != nil {
		return err
	}
	defer r.disk.close()
	built, err := contenders(ctx, o, work)
	if err != nil {
		return err
	}
	r.contenders = file.begin(m, built)
	if o.json {
		return r.measureRounds(ctx, o, work, progress)
	}
	fmt.Fprintln(progress, "The results are saved in", file.path)
	r.save = func() {
		if err := file.save(); err != nil {
			fmt.Fprintln(progress, "FAILED to save the results:", err) // the report still has them
		}
	}
	for _, part := range []func(context.Context, *options, string, io.Writer) error{r.measureRounds, r.measureBudget, r.measureSizing, r.profileShapes, r.measureWaiting} {
		err = errors.Join(err, part(ctx, o, work, progress))
		if r.save(); ctx.Err() != nil {
			return ctx.Err()
		}
	}
	file.Complete = err == nil
	r.save()
	return err
}
