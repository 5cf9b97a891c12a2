package dev

import (
	"strings"
	"testing"
)

func TestChaosReportsLostJobs(t *testing.T) {
	c := &chaos{sent: []string{"1", "2", "3"}, runs: map[string]int{"1": 1, "2": 2}}
	if text, err := c.report(); err == nil || !strings.Contains(text, "lost            1\n  done twice      1\n") {
		t.Errorf("%s%v", text, err)
	}
}
