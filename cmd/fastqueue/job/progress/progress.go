// Package progress shows in one line of a terminal how far a wait has come.
package progress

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

// Line is a line of a terminal that each new text replaces.
type Line struct {
	to    io.Writer
	began time.Time
	shown bool
}

// NewLine returns nil unless w is a terminal that can erase a line.
func NewLine(w io.Writer) *Line {
	t, ok := w.(cli.Terminal)
	if !ok || os.Getenv("TERM") == "dumb" {
		return nil
	}
	return &Line{to: t.File, began: time.Now()}
}

// Show prints the time of the wait and a text, which can come from a worker.
func (l *Line) Show(text string) {
	l.shown = true
	text = strings.NewReplacer("\n", " ", "\t", " ").Replace(text)
	fmt.Fprintf(l.to, "%s%s%s  %s%s", eraseLine, wrapOff, time.Since(l.began).Round(time.Second), cli.EscapeControls([]byte(text)), wrapOn)
}

// Clear erases the line.
func (l *Line) Clear() {
	if l.shown {
		fmt.Fprint(l.to, eraseLine)
	}
}

// OfSet describes a set with a bar and its counts.
func OfSet(s *client.Set) string {
	ended := s.Total - s.Open
	full := int(ended * barWidth / max(s.Total, 1))
	text := fmt.Sprintf("[%s%s] %d of %d ended", strings.Repeat("#", full), strings.Repeat("-", barWidth-full), ended, s.Total)
	for _, part := range NotDone(s) {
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

// NotDone counts the members of a set that have ended without success, such as "2 dead".
func NotDone(s *client.Set) (parts []string) {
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
