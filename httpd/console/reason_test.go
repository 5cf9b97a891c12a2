package console

import (
	"maps"
	"testing"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
)

func TestCausesShowShortNameAfterClass(t *testing.T) {
	q := &queue{QueueInfo: &fsmpb.QueueInfo{Name: "jobs"}}
	var messages []*message
	for _, text := range []string{
		"RuntimeError: carrier_down: no route\n  File",
		"RuntimeError: carrier_down: no driver",
		"RuntimeError: out of paper\n  File",
		"shop.errors.Declined: card_expired: in May",
		"OSError: https://example.com is down",
		"ValueError: no order A17 in May",
		"ValueError: no order B18",
		"ValueError: negative amount",
		"AssertionError\n  File \"/srv/shop.py\", line 4, in pay\n    if amount:",
		"smtp_timeout: mx1: no greeting",
	} {
		messages = append(messages, &message{Queue: q, PeekedMessage: &fsmpb.PeekedMessage{Failures: []*fsmpb.Failure{{Error: text}}}})
	}
	got := map[string]string{}
	for _, c := range sumUp(messages, "error") {
		got[c.Name] = c.Condition
	}
	want := map[string]string{
		"RuntimeError: carrier_down":           "error:RuntimeError: carrier_down:",
		"RuntimeError: out of paper":           "error:RuntimeError: out of paper",
		"shop.errors.Declined: card_expired":   "error:shop.errors.Declined: card_expired:",
		"OSError: https://example.com is down": "error:OSError: https://example.com is down",
		"ValueError: no order …":               "error:ValueError: no order ",
		"ValueError: negative amount":          "error:ValueError: negative amount",
		"AssertionError":                       "error:AssertionError",
		"smtp_timeout":                         "error:smtp_timeout:",
	}
	if !maps.Equal(got, want) {
		t.Errorf("the causes and their filters are %q, want %q", got, want)
	}
}
