package metrics

import (
	"net/http"
	"testing"
)

// Clients can send any method.
func TestMethodLabel(t *testing.T) {
	if got := methodLabel("BREW"); got != "other" {
		t.Errorf("BREW is %q", got)
	}
	if got := methodLabel(http.MethodPatch); got != "PATCH" {
		t.Errorf("PATCH is %q", got)
	}
}
