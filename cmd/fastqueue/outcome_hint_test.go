package main

import (
	"strings"
	"testing"

	"github.com/fastqueue/fastqueue/client"
)

func TestUnknownOutcomesGetAHint(t *testing.T) {
	for outcome, code := range map[client.Outcome]int{client.Unknown: exitUnknown, client.NotApplied: exitUnavailable} {
		err := withOutcomeHint(&client.Error{Status: 503, Code: "no_leader", Detail: "Retry later.", Outcome: outcome})
		if exitCode(err) != code || strings.Contains(err.Error(), "may have taken effect") != (code == exitUnknown) {
			t.Errorf("%s: code %d, %v", outcome, exitCode(err), err)
		}
	}
}
