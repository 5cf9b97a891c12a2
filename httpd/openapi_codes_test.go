package httpd

import (
	"maps"
	"os"
	"slices"
	"strconv"
	"testing"

	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/httpd/internal/apierror"
)

// TestEveryCodeIsDocumented compares the error codes and their statuses with openapi.yaml.
func TestEveryCodeIsDocumented(t *testing.T) {
	documented := statusesOfCodes(t)
	statuses := map[string]int{}
	for code, x := range apierror.Explanations {
		statuses[(&errcode.Error{Code: code}).PublicCode()] = x.Status
	}
	for _, code := range slices.Sorted(maps.Keys(statuses)) {
		status := statuses[code]
		elsewhere := code == apierror.CodeNotFound || code == apierror.CodeMethodNotAllowed // of no operation
		if !elsewhere && documented[code] != status {
			t.Errorf("openapi.yaml has %s with status %d, want %d", code, documented[code], status)
		}
		delete(documented, code)
	}
	for code := range documented {
		t.Errorf("openapi.yaml has %s, which does not exist", code)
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
