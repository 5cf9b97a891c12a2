package job

import (
	"fmt"
	"io"
	"os"
	"strings"
	"time"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/cmd/fastqueue/cli"
)

const (
	barWidth = 20

	eraseLine = "\r\x1b[K"
	// Between wrapOff and wrapOn, the terminal cuts a long line. Counting characters would fail for wide ones.
	wrapOff = "\x1b[?7l"
	wrapOn  = "\x1b[?7h"
)

// progressLine is a line of a terminal that each new text replaces.
type progressLine struct {
	to    io.Writer
	began time.Time
	shown bool
}

// newProgressLine returns nil unless w is a terminal that can erase a line.
func newProgressLine(w io.Writer) *progressLine {
	t, ok := w.(cli.Terminal)
	if !ok || os.Getenv("TERM") == "dumb" {
		return nil
	}
	return &progressLine{to: t.File, began: time.Now()}
}

// show prints the time of the wait and a text, which can come from a worker.
func (l *progressLine) show(text string) {
	l.shown = true
	text = strings.NewReplacer("\n", " ", "\t", " ").Replace(text)
	fmt.Fprintf(l.to, "%s%s%s  %s%s", eraseLine, wrapOff, time.Since(l.began).Round(time.Second), cli.EscapeControls([]byte(text)), wrapOn)
}

func (l *progressLine) clear() {
	if l.shown {
		fmt.Fprint(l.to, eraseLine)
	}
}

// jobProgress describes a job that has not ended.
func jobProgress(job *client.Peeked) string {
	text := "job " + shortID(job.MessageID) + " is "
	switch {
	case job.State == client.Ready:
		return text + "ready and waits for a worker"
	case job.Waiting != nil:
		return "job " + shortID(job.MessageID) + " " + waitText(job)
	case job.State != client.Leased:
		return text + string(job.State) + " " + details(job)
	case job.Attempts > 1:
		text += fmt.Sprintf("running (attempt %d)", job.Attempts)
	default:
		text += "running"
	}
	if job.Progress != "" {
		text += ": " + job.Progress
	}
	return text
}

// setProgress describes a set with a bar and its counts.
func setProgress(s *client.Set) string {
	ended := s.Total - s.Open
	full := int(ended * barWidth / max(s.Total, 1))
	text := fmt.Sprintf("[%s%s] %d of %d ended", strings.Repeat("#", full), strings.Repeat("-", barWidth-full), ended, s.Total)
	for _, part := range notDone(s) {
		text += ", " + part
	}
	switch {
	case !s.Sealed:
		text += ", not sealed"
	case s.Error != "":
		text += ", message not sent: " + s.Error
	}
	return text
}

// notDone counts the members of a set that have ended without success, such as "2 dead".
func notDone(s *client.Set) (parts []string) {
	add := func(n int64, state client.State) {
		if n > 0 {
			parts = append(parts, fmt.Sprintf("%d %s", n, state))
		}
	}
	add(s.Dead, client.Dead)
	add(s.Cancelled, client.Cancelled)
	add(s.Expired, client.Expired)
	return parts
}
