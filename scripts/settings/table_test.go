package main

import (
	"strings"
	"testing"

	"github.com/fastqueue/fastqueue/fsm/limits"
	"github.com/fastqueue/fastqueue/httpd/plan"
)

// These limits are also exported constants, most of which apply to single messages and receives.
func TestSettingsAgreeWithSharedLimits(t *testing.T) {
	table, err := parseTable(tableText)
	if err != nil {
		t.Fatal(err)
	}
	named := table.All.Named
	for name, want := range map[string]struct{ least, max float64 }{
		"visibility_timeout":   {max: limits.MaxVisibilityTimeout.Seconds()},
		"wait_time":            {max: limits.MaxWait.Seconds()},
		"max_message_bytes":    {max: limits.MaxMessageBytes},
		"max_leased":           {max: limits.MaxLeasesPerQueue},
		"max_leased_per_group": {max: limits.MaxLeasesPerQueue},
		"keep_finished":        {max: limits.MaxKeep.Seconds()},
		"retention":            {least: limits.MinRetention.Seconds(), max: limits.MaxDelay.Seconds()},
		"delete_when_idle":     {least: limits.MinIdle.Seconds()},
	} {
		if got := named(name).Least; got != int64(want.least) {
			t.Errorf("%s: least is %d, but fsm/limits/limits.go has %.0f", name, got, want.least)
		}
		if got := named(name).Max; want.max > 0 && got != int64(want.max) {
			t.Errorf("%s: max is %d, but fsm/limits/limits.go has %.0f", name, got, want.max)
		}
	}
}

func TestWrongSettingsAreRejected(t *testing.T) {
	for value, want := range map[string]string{
		"type: float":                                     "one of the types",
		"type: number, maximum: 5":                        "unknown field",
		"type: bytes, max: 5":                             "ends in _bytes",
		"type: number, max: 5, default: 6":                "from min to max",
		"type: number, max: 5_000_000_000":                "set long",
		"type: number, max: 5, default: 1, implied: true": "min must be at least 1",
		"type: switch, only: new":                         "create or update",
	} {
		_, err := parseTable([]byte("settings: [{name: a, doc: A., value: {" + value + "}}]"))
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %q", value, err, want)
		}
	}
}

func TestLibraryDefaultsAreThoseOfTheNode(t *testing.T) {
	table, err := parseTable(tableText)
	if err != nil {
		t.Fatal(err)
	}
	defaults := plan.Defaults("client", "", func(string) int64 { return 0 })
	for _, s := range table.All {
		if s.Library != defaults[s.Name] {
			t.Errorf("%s: the table has library: %d, and the node gives %d", s.Name, s.Library, defaults[s.Name])
		}
	}
}
