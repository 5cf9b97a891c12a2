package app

import (
	"fmt"
	"unicode/utf8"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/client/internal/apphook"
)

const (
	maxNameBytes   = 128 // limits a key and the name of a signal
	maxSignalBytes = 256 << 10
)

func signalAction(name string, value any) (apphook.Action, error) {
	m, err := client.JSONMessage(value)
	return apphook.Action{Kind: "signal", Name: name, Value: m.Body}, err
}

func stopAction(o client.StopOptions) apphook.Action {
	return apphook.Action{Kind: "stop", Reason: o.Reason, BeforeCommit: o.BeforeCommit}
}

func cancelAction() apphook.Action { return apphook.Action{Kind: "cancel"} }

// checkAction rejects what a node would, for an action that reaches no node now.
func checkAction(a apphook.Action) error {
	switch {
	case (a.Kind == "schedule" || a.Kind == "unschedule") && !isName(a.ID):
		return fmt.Errorf("the ID of the schedule is %.200q: use 1 to %d bytes of UTF-8", a.ID, maxNameBytes)
	case a.ID == "" && !isName(a.Key):
		return fmt.Errorf("the key is %.200q: use 1 to %d bytes of UTF-8", a.Key, maxNameBytes)
	case a.Kind == "signal" && !isName(a.Name):
		return fmt.Errorf("the name of the signal is %.200q: use 1 to %d bytes of UTF-8", a.Name, maxNameBytes)
	case len(a.Value) > maxSignalBytes:
		return fmt.Errorf("the value of the signal has %d bytes: use at most 256 KiB", len(a.Value))
	case len(a.Reason) > client.MaxStopReasonBytes || !utf8.ValidString(a.Reason):
		return fmt.Errorf("the reason is %.300q: use at most %d bytes of UTF-8", a.Reason, client.MaxStopReasonBytes)
	}
	return nil
}

func isName(text string) bool {
	return text != "" && len(text) <= maxNameBytes && utf8.ValidString(text)
}
