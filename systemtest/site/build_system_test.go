//go:build system

package site

import (
	"fmt"
	"os"
	"os/exec"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/fastqueue/fastqueue/systemtest/harness"
)

// buildPage builds a small manual around one page, and returns the HTML of that page.
func buildPage(t *testing.T, markdown string) (string, error) {
	t.Helper()
	manual, site := t.TempDir(), t.TempDir()+"/site"
	harness.Must(t, os.CopyFS(manual, fstest.MapFS{
		"README.md":          {Data: []byte("# Home\n")},
		"docs/README.md":     {Data: []byte("# Manual\n## Recipes\n- [here](sample.md)\n")},
		"docs/sample.md":     {Data: []byte("# Sample\n" + markdown)},
		"deploy/values.yaml": {Data: []byte("replicas: 3\n")},
	}))
	build := exec.Command("bash", "-ec", `tools=$(./install.sh); "$tools/bin/python" build.py "$@"`,
		"bash", "1.2.3", manual, site)
	build.Dir = "../../scripts/site"
	if out, err := build.CombinedOutput(); err != nil {
		return "", fmt.Errorf("%w\n%s", err, out)
	}
	return harness.ReadText(t, site+"/docs/sample.html"), nil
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
