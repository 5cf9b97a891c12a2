package main

import (
	"bufio"
	"encoding/json/v2"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/fastqueue/fastqueue/systemtest/torture/fault"
	"github.com/fastqueue/fastqueue/systemtest/torture/load"
	"github.com/fastqueue/fastqueue/systemtest/torture/trial"
)

// appendRecord appends the result of a round to a file of JSON lines. An empty path means no file.
func appendRecord(path string, r *trial.Result) error {
	if path == "" {
		return nil
	}
	f, err := os.OpenFile(path, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o644)
	if err != nil {
		return fmt.Errorf("write record: %w", err)
	}
	line, err := json.Marshal(r)
	if err == nil {
		_, err = f.Write(append(line, '\n'))
	}
	if err := errors.Join(err, f.Close()); err != nil {
		return fmt.Errorf("write record: %w", err)
	}
	return nil
}

func newReportCommand() *cobra.Command {
	return &cobra.Command{
		Use:   "report FILE...",
		Short: "Print a Markdown table of the rounds in files from --record",
		Args:  cobra.MinimumNArgs(1),
		RunE: func(c *cobra.Command, paths []string) error {
			results, err := readRecords(paths)
			if err != nil {
				return err
			}
			return writeReport(c.OutOrStdout(), results)
		},
	}
}

func readRecords(paths []string) (all []*trial.Result, err error) {
	for _, path := range paths {
		f, err := os.Open(path)
		if err != nil {
			return nil, err
		}
		lines := bufio.NewScanner(f)
		lines.Buffer(nil, 64<<20)
		for lines.Scan() {
			r := &trial.Result{}
			if err := json.Unmarshal(lines.Bytes(), r); err != nil {
				return nil, errors.Join(fmt.Errorf("%s: %w", path, err), f.Close())
			}
			all = append(all, r)
		}
		if err := errors.Join(lines.Err(), f.Close()); err != nil {
			return nil, fmt.Errorf("%s: %w", path, err)
		}
	}
	return all, nil
}

// writeReport writes a table of the faults and their pauses. It counts only faults that took effect.
func writeReport(out io.Writer, results []*trial.Result) error {
	text := "| Fault | What happens | wal | bolt | Median pause | Longest pause |\n|---|---|--:|--:|--:|--:|\n"
	for _, f := range fault.All() {
		text += row(f, results)
	}
	_, err := io.WriteString(out, text+total(results))
	return err
}

// row sums up one kind of fault. It returns "" if no round has injected it.
func row(f fault.Fault, results []*trial.Result) string {
	byStore := map[string]int{}
	var outages []float64
	for _, r := range results {
		for _, s := range r.Injections {
			if s.Fault == f.Name() && s.Effective {
				byStore[r.LogStore]++
				outages = append(outages, s.Outage)
			}
		}
	}
	n := len(outages)
	if n == 0 {
		return ""
	}
	slices.Sort(outages)
	return fmt.Sprintf("| `%s` | %s | %d | %d | %.1f s | %.1f s |\n", f.Name(), f.Description(), byStore["wal"], byStore["bolt"], outages[n/2], outages[n-1])
}

// total sums up all rounds.
func total(results []*trial.Result) string {
	hours, violations, inconclusive, sends, deletes, storedResults, retries, faults := 0.0, 0, 0, 0, 0, 0, 0, 0
	var streams load.Traffic
	for _, r := range results {
		streams.Add(r.Streams)
		hours += r.Seconds / time.Hour.Seconds()
		violations += len(r.Violations)
		for _, s := range r.Injections {
			if s.Effective {
				faults++
			}
		}
		sends, deletes = sends+r.Sends, deletes+r.Deletes
		storedResults, retries = storedResults+r.StoredResults, retries+r.Retries
		if len(r.Inconclusive) > 0 {
			inconclusive++
		}
	}
	return fmt.Sprintf("\n%d rounds in %.2f hours: %d injected faults, %d sends and %d deletes acknowledged, %d of %d retries returned a stored result, %d violations, %d inconclusive rounds.\n%s.\n",
		len(results), hours, faults, sends, deletes, storedResults, retries, violations, inconclusive, onStreams(streams))
}

func onStreams(t load.Traffic) string {
	return fmt.Sprintf("%d operations on streams (%d sends, %d deletes, %d returns, %d lease changes, %d pushed jobs) and %d repeated writes",
		t.Operations(), t.Sends, t.Deletes, t.Returns, t.Changes, t.Jobs, t.Repeats)
}
