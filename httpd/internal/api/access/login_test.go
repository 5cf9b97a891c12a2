package access

import (
	"bytes"
	"fmt"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/fastqueue/fastqueue/httpd/internal/api"
)

// The next message has the number of omitted ones.
func TestLogOfWrongPasswordsIsLimited(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var log bytes.Buffer
		h := &Handlers{Logger: hclog.New(&hclog.LoggerOptions{Output: &log})}
		r := &api.Request{HTTP: httptest.NewRequest("POST", "/v1/auth/login", nil)}
		for range 1_000 {
			h.logWrongPassword(r, "bob")
		}
		lines := strings.Count(log.String(), "user=bob")
		if lines == 0 || lines > 100 {
			t.Errorf("%d lines for 1,000 wrong passwords in a second", lines)
		}
		time.Sleep(time.Second)
		h.logWrongPassword(r, "bob")
		if want := fmt.Sprintf("omitted_messages=%d\n", 1_000-lines); !strings.HasSuffix(log.String(), want) {
			t.Errorf("a second later, the log does not end with %q", want)
		}
	})
}
