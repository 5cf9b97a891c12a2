package cli

import (
	"regexp"
	"strings"
	"testing"

	"github.com/fastqueue/fastqueue/internal/version"
)

func TestVersionNeedsNoBuildFlags(t *testing.T) {
	var out strings.Builder
	c := NewVersionCommand()
	c.SetOut(&out)
	err := c.RunE(c, nil)
	want := regexp.MustCompile(`^fastqueue v` + regexp.QuoteMeta(version.Number) + `( [0-9a-f]{40})? go.+ \w+/\w+\n$`)
	if err != nil || !want.MatchString(out.String()) {
		t.Errorf("printed %q, %v; want %s", &out, err, want)
	}
}
