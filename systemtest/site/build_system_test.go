//go:build system

package site

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/fastqueue/fastqueue/systemtest/harness"
)

// buildPage builds a small manual around one page, and returns the HTML of that page.
func buildPage(t *testing.T, markdown string) (string, error) {
	t.Helper()
	site, err := buildSite(t, fstest.MapFS{
		"README.md":          {Data: []byte("# Home\n")},
		"docs/README.md":     {Data: []byte("# Manual\n## Recipes\n- [here](sample.md)\n")},
		"docs/sample.md":     {Data: []byte("# Sample\n" + markdown)},
		"deploy/values.yaml": {Data: []byte("replicas: 3\n")},
	})
	if err != nil {
		return "", err
	}
	return harness.ReadText(t, site+"/docs/sample.html"), nil
}

// buildSite builds a manual with these files as version 1.2.3, and returns the site's directory.
func buildSite(t *testing.T, files fstest.MapFS) (string, error) {
	t.Helper()
	manual, site := t.TempDir(), t.TempDir()+"/site"
	harness.Must(t, os.CopyFS(manual, files))
	build := exec.Command("bash", "-ec", `tools=$(./install.sh); "$tools/bin/python" build.py "$@"`,
		"bash", "1.2.3", manual, t.TempDir(), site)
	build.Dir = "../../scripts/site"
	if out, err := build.CombinedOutput(); err != nil {
		return "", fmt.Errorf("%w\n%s", err, out)
	}
	return site, nil
}

func contains(t *testing.T, text string, parts ...string) {
	t.Helper()
	for _, part := range parts {
		if !strings.Contains(text, part) {
			t.Errorf("%q is missing in:\n%s", part, harness.Tail(text, 6000))
		}
	}
}

func TestSystemSiteReadsMarkdownAsGitHub(t *testing.T) {
	t.Parallel()
	cases := []struct{ markdown, html string }{
		{"## `max_length` & --delay in 0.5", `id="max_length----delay-in-05"`},
		{"## Traps\n## Traps", `id="traps-1"`},
		{"No empty line:\n- outer\n  - inner", "<li>outer\n<ul>\n<li>inner"},
		{"| A |\n|---|\n| `a\\|b` |", "<code>a|b</code>"},
		{"[x](../README.md#home)", `href="../index.html#home"`},
		{"[x](../deploy/)", `href="../deploy/index.html"`},
		{"[x](../deploy/values.yaml)", `href="../deploy/values.yaml.html"`},
		{"~~~python\na\n~~~\n" + fold("Others", "**Spring**\n~~~java\nb\n~~~"),
			`Python</label> <label for="__tabbed_1_2">Spring<`},
		{fold("<b>One</b>", "a") + fold("Two", "b"), `One</label> <label for="__tabbed_2_2">Two<`},
		{fold("A script", "~~~python\na\n~~~"), "<summary>A script</summary>"},
		{fold("Prose", "~~~go\na\n~~~\nFor both.\n~~~ts\nb\n~~~"), "<summary>Prose</summary>"},
	}
	var markdown strings.Builder
	for _, c := range cases {
		markdown.WriteString(c.markdown + "\n\nNext.\n\n")
	}
	page, err := buildPage(t, markdown.String())
	harness.Must(t, err)
	for _, c := range cases {
		contains(t, page, c.html)
	}
	contains(t, page, "Recipes") // the section of the navigation
}

func fold(summary, content string) string {
	return "<details><summary>" + summary + "</summary>\n\n" + content + "\n\n</details>\n"
}

func TestSystemSiteRejectsBrokenLinks(t *testing.T) {
	t.Parallel()
	_, err := buildPage(t, "[a](gone.md) [b](../README.md#gone) [c](#lost) [d](../gone.yaml) "+
		"![e](gone.png) ![f](https://images.invalid/a.png)")
	contains(t, fmt.Sprint(err), "gone.html does not exist", "index.html#gone names no heading",
		"#lost names no heading", "gone.yaml.html does not exist", "gone.png does not exist",
		"a.png needs the network")
}

func TestSystemSiteListsItsPagesInLLMsTxt(t *testing.T) {
	t.Parallel()
	const index = `# Manual
## Start
- [Try it](../README.md#try-it)
- [Jobs](jobs.md): states and **leases**
## Background
- [Limits](limits.md)
- [The plan](plan.md) and [decisions](decisions/)
- [Values](../deploy/values.yaml) and [Raft](https://raft.invalid/a.md)
`
	const readme = "# Home\nA [queue](docs/jobs.md)\nfor jobs. It is small.\n## Try it\nRun it.\n"
	site, err := buildSite(t, fstest.MapFS{
		"README.md":              {Data: []byte(readme)},
		"docs/README.md":         {Data: []byte(index)},
		"docs/jobs.md":           {Data: []byte("# All jobs\nSee [this](../deploy/values.yaml).\n")},
		"docs/limits.md":         {Data: []byte("# Limits\nA job has 1.5 MB. That is all.\n")},
		"docs/plan.md":           {Data: []byte("# Plan\n")},
		"docs/decisions/time.md": {Data: []byte("# Time\nThe leader sets it.\n")},
		"deploy/values.yaml":     {Data: []byte("replicas: 3\n")},
	})
	harness.Must(t, err)
	const want = `# Home 1.2.3

> A queue for jobs. It is small.

## Start

- [Try it](README.md#try-it): A section of "Home"
- [All jobs](docs/jobs.md): states and leases

## Background

- [Limits](docs/limits.md): A job has 1.5 MB. That is all.
- [Plan](docs/plan.md): The plan and decisions
- [Time](docs/decisions/time.md): The leader sets it.
`
	if got := harness.ReadText(t, site+"/llms.txt"); got != want {
		t.Errorf("llms.txt is:\n%s\nwant:\n%s", got, want)
	}
	followMarkdownLinks(t, filepath.Join(site, "llms.txt"), map[string]bool{})
}

// relativeLink matches neither URLs nor Go code such as Define[T](app, "name").
var relativeLink = regexp.MustCompile(`\]\(([^)#:\s]+)[)#]`)

// followMarkdownLinks checks that the site serves all that a file links to, also indirectly.
func followMarkdownLinks(t *testing.T, file string, seen map[string]bool) {
	t.Helper()
	seen[file] = true
	for _, link := range relativeLink.FindAllStringSubmatch(harness.ReadText(t, file), -1) {
		target := filepath.Join(filepath.Dir(file), link[1])
		info, err := os.Stat(target)
		if err == nil && info.IsDir() {
			_, err = os.Stat(target + "/index.html")
		}
		if err != nil {
			t.Errorf("%s: %v", file, err)
		} else if strings.HasSuffix(target, ".md") && !seen[target] {
			followMarkdownLinks(t, target, seen)
		}
	}
}
