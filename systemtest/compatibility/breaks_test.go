//go:build system

package compatibility

import (
	"slices"
	"strings"
	"testing"
)

// intendedBreak is a way in which a program of the latest release no longer works.
type intendedBreak struct {
	// changelog has words of its line in CHANGELOG.md, which gives the upgrade step.
	changelog string
	// findings has the beginnings of what the comparisons report, by the name of their test. It is
	// empty for a break that no comparison sees.
	findings map[string][]string
	// was is a part of an output in the release's guides, for which today's libraries print is.
	was, is string
}

// intendedBreaks is the only list of exceptions. Each release empties it.
var intendedBreaks = []intendedBreak{
	{
		changelog: "The libraries and commands no longer know `edition`",
		findings: map[string][]string{
			"TestSystemQuickFilesOfApply": {"$.queues.*.edition", "$.queues.*.workflow"},
		},
	},
	{changelog: "allows less than 256 MiB"},
	{
		changelog: "The chart requests as much memory",
		findings: map[string][]string{
			"TestSystemQuickHelmValues": {"default .resources.requests.memory"},
			"TestSystemKubernetesReleasedValues": {
				"StatefulSet fastqueue .template.spec.containers[fastqueue].resources.requests.memory = 512Mi",
				"Pod fastqueue-check .containers[restore].resources.requests.memory = 512Mi",
				"Pod fastqueue-restore .containers[restore].resources.requests.memory = 512Mi",
			},
		},
	},
	{changelog: "The image keeps the logins"},
	{changelog: "are in the package `client/admin`"},
	{changelog: "The Java jar is a named module"},
	{changelog: "to its field `deploy_record`"},
	{changelog: "a range that leaves its field"},
	{changelog: "beside an explicit time zone UTC"},
}

func TestSystemQuickBreaksAreInTheChangelog(t *testing.T) {
	t.Parallel()
	lines := breakingLines(t)
	for _, b := range intendedBreaks {
		if !slices.ContainsFunc(lines, b.quotes) {
			t.Errorf("the newest section of CHANGELOG.md lacks the break %q", b.changelog)
		}
	}
	for _, line := range lines {
		if !slices.ContainsFunc(intendedBreaks, func(b intendedBreak) bool { return b.quotes(line) }) {
			t.Errorf("intendedBreaks lacks an entry for this line of CHANGELOG.md: %s", line)
		}
	}
}

func (b intendedBreak) quotes(line string) bool {
	return b.changelog != "" && strings.Contains(line, b.changelog)
}

// breakingLines returns the items under "Breaking changes" in the newest section of the changelog.
func breakingLines(t *testing.T) (lines []string) {
	_, newest, _ := strings.Cut(readFile(t, tree, "CHANGELOG.md"), "\n## ")
	newest, _, _ = strings.Cut(newest, "\n## ")
	_, breaking, _ := strings.Cut(newest, "\n### Breaking changes\n")
	breaking, _, _ = strings.Cut(breaking, "\n### ")
	for _, item := range strings.Split(breaking, "\n- ")[1:] {
		item, _, _ = strings.Cut(item, "\n\n")
		lines = append(lines, strings.Join(strings.Fields(item), " "))
	}
	return lines
}

// reportLost takes all findings of a test. It fails for each one that is no intended break, and for
// each intended one that is missing.
func reportLost(t *testing.T, lost []string) {
	t.Helper()
	var intended []string
	for _, b := range intendedBreaks {
		intended = append(intended, b.findings[t.Name()]...)
	}
	found := map[string]bool{}
	for _, fact := range lost {
		i := slices.IndexFunc(intended, func(start string) bool { return strings.HasPrefix(fact, start) })
		if i < 0 {
			t.Errorf("incompatible with the release: %s", fact)
		} else {
			found[intended[i]] = true
		}
	}
	for _, start := range intended {
		if !found[start] {
			t.Errorf("remove %q from intendedBreaks, because nothing is lost", start)
		}
	}
}
