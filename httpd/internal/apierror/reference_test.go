package apierror

import (
	"flag"
	"fmt"
	"maps"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/fastqueue/fastqueue/fsm/errcode"
)

var rewrite = flag.Bool("rewrite", false, "write the table of docs/errors.md from the code")

// TestReference compares the table that ends docs/errors.md with Explanations. With -rewrite, it changes the page instead.
// If a code has several causes, or a text with values in it, the page keeps the words that it has.
func TestReference(t *testing.T) {
	const path, rule = "../../../docs/errors.md", "|---|---|---|\n"
	old, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	causes, rows := map[string]int{}, map[string]bool{}
	for detailed := range Explanations {
		causes[(&errcode.Error{Code: detailed}).PublicCode()]++
	}
	for detailed, x := range Explanations {
		code := (&errcode.Error{Code: detailed}).PublicCode()
		start, text := fmt.Sprintf("| %d | `%s` | ", x.Status, code), x.Text
		if causes[code] > 1 || strings.Contains(text, "{") {
			text = "TODO"
			if m := regexp.MustCompile(regexp.QuoteMeta(start) + `(.+) \|`).FindSubmatch(old); m != nil {
				text = string(m[1])
			}
		}
		rows[start+text+" |\n"] = true
	}
	introduction, _, _ := strings.Cut(string(old), rule)
	page := introduction + rule + strings.Join(slices.Sorted(maps.Keys(rows)), "")
	for _, row := range regexp.MustCompile(`.*\| TODO \|`).FindAllString(page, -1) {
		t.Errorf("docs/errors.md needs your words instead of TODO:\n%s", row)
	}
	if *rewrite {
		if err := os.WriteFile(path, []byte(page), 0o644); err != nil {
			t.Fatal(err)
		}
	} else if page != string(old) {
		t.Error("docs/errors.md differs from the code. Run: go test ./httpd/internal/apierror -run TestReference -rewrite")
	}
}
