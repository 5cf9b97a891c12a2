package httpd

import (
	"maps"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/fastqueue/fastqueue/fsm"
	"github.com/fastqueue/fastqueue/httpd/internal/apierror"
)

// TestEveryCodeIsDocumented compares the error codes and their statuses with openapi.yaml and
// docs/errors.md.
func TestEveryCodeIsDocumented(t *testing.T) {
	text := readDocs(t, "errors.md")
	documented := statusesOfCodes(t)
	statuses := map[string]int{}
	for code, x := range apierror.Explanations {
		statuses[(&fsm.Error{Code: code}).PublicCode()] = x.Status
	}
	for _, code := range slices.Sorted(maps.Keys(statuses)) {
		status := statuses[code]
		row := "| " + strconv.Itoa(status) + " | `" + code + "` | "
		if !strings.Contains(text, row) {
			t.Errorf("docs/errors.md has no row %q", row)
		}
		elsewhere := code == apierror.CodeNotFound || code == apierror.CodeMethodNotAllowed // of no operation
		if !elsewhere && documented[code] != status {
			t.Errorf("openapi.yaml has %s with status %d, want %d", code, documented[code], status)
		}
		delete(documented, code)
	}
	for code := range documented {
		t.Errorf("openapi.yaml has %s, which does not exist", code)
	}
	for _, line := range strings.Split(text, "\n") { // and nothing that does not exist
		cells := strings.Split(line, " | ")
		if len(cells) < 3 || !strings.HasPrefix(cells[1], "`") {
			continue
		}
		status, err := strconv.Atoi(strings.TrimPrefix(cells[0], "| "))
		if code := strings.Trim(cells[1], "`"); err == nil && statuses[code] != status {
			t.Errorf("docs/errors.md: %s has status %d", line, statuses[code])
		}
	}
}

// statusesOfCodes returns the error codes of all responses. A code has the same status everywhere.
func statusesOfCodes(t *testing.T) map[string]int {
	t.Helper()
	statuses := map[string]int{}
	add := func(code, status string) {
		n, err := strconv.Atoi(status)
		if err != nil || statuses[code] != 0 && statuses[code] != n {
			t.Errorf("%s has the statuses %d and %s: %v", code, statuses[code], status, err)
		}
		statuses[code] = n
	}
	for _, item := range documentOf(t).doc.Paths.Map() {
		for _, op := range item.Operations() {
			for status, r := range op.Responses.Map() {
				for _, m := range documentedCode.FindAllStringSubmatch(*r.Value.Description, -1) {
					if status == "default" {
						add(m[1], m[2])
					} else {
						add(m[1], status)
					}
				}
			}
		}
	}
	return statuses
}

func readDocs(t *testing.T, page string) string {
	t.Helper()
	text, err := os.ReadFile("../docs/" + page)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}
