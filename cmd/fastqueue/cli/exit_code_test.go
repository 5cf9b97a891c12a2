package cli

import (
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"github.com/fastqueue/fastqueue/client"
)

func TestExitCodes(t *testing.T) {
	applied, unknown := client.NotApplied, client.Unknown
	tests := []struct {
		err  error
		want int
	}{
		{nil, 0},
		{errors.New("anything"), ExitFailed},
		{Usage(errors.New("flag")), ExitUsage},
		{Partly(errors.New("half")), ExitPartly},
		{Usage(nil), 0},
		{&client.Error{Status: 400, Outcome: applied}, ExitUsage},
		{&client.Error{Status: 413, Outcome: applied}, ExitUsage},
		{&client.Error{Status: 431, Code: client.CodeBadResponse, Outcome: applied}, ExitUsage},
		{&client.Error{Status: 415, Outcome: applied}, ExitFailed},
		{StoppedError{}, ExitFailed},
		{&client.Error{Status: 401, Outcome: applied}, ExitDenied},
		{&client.Error{Status: 403, Outcome: applied}, ExitDenied},
		{&client.Error{Status: 404, Outcome: applied}, ExitNotFound},
		{&client.Error{Status: 409, Outcome: applied}, ExitConflict},
		{&client.Error{Status: 429, Outcome: applied}, ExitConflict},
		{&client.Error{Status: 503, Outcome: applied}, ExitUnavailable},
		{&client.Error{Status: 503, Outcome: unknown}, ExitUnknown},
		{&client.Error{Status: 504, Outcome: applied}, ExitUnavailable},
		{&client.Error{Status: 507, Outcome: applied}, 75},
		{&client.Error{Outcome: applied}, ExitUnavailable},
		{&client.Error{Outcome: unknown}, ExitUnknown},
		{&os.PathError{Op: "write", Path: "/d", Err: syscall.ENOSPC}, 75},
		{&os.PathError{Op: "mkdir", Path: "/d", Err: syscall.EACCES}, ExitFailed},
		{Partly(&client.Error{Status: 404, Outcome: applied}), ExitPartly},
	}
	for _, tc := range tests {
		wrapped := tc.err
		if wrapped != nil {
			wrapped = fmt.Errorf("send: %w", tc.err)
		}
		if got := ExitCode(wrapped); got != tc.want {
			t.Errorf("%v: code %d, want %d", tc.err, got, tc.want)
		}
	}
}

func TestExitCodesAreUnique(t *testing.T) {
	help := exitCodesHelp()
	for _, code := range []int{0, ExitFailed, ExitUsage, ExitNotFound, ExitDenied, ExitUnavailable, ExitConflict, ExitPartly, ExitUnknown, 75, 77} {
		if strings.Count(help, fmt.Sprintf("\n  %2d  ", code)) != 1 {
			t.Errorf("code %d is not explained once:\n%s", code, help)
		}
	}
}

func TestUnknownOutcomesGetAHint(t *testing.T) {
	for outcome, code := range map[client.Outcome]int{client.Unknown: ExitUnknown, client.NotApplied: ExitUnavailable} {
		err := WithOutcomeHint(&client.Error{Status: 503, Code: "no_leader", Detail: "Retry later.", Outcome: outcome})
		if ExitCode(err) != code || strings.Contains(err.Error(), "may have taken effect") != (code == ExitUnknown) {
			t.Errorf("%s: code %d, %v", outcome, ExitCode(err), err)
		}
	}
	if some := Partly(&client.Error{Outcome: client.Unknown}); WithOutcomeHint(some).Error() != some.Error() {
		t.Errorf("a partial success got a second advice: %v", WithOutcomeHint(some))
	}
}

// "receive --follow" goes on after ExitUnavailable.
func TestExitCodeForThePageOfAProxy(t *testing.T) {
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		status, _ := strconv.Atoi(path.Base(r.URL.Path)) // the name of the queue
		w.WriteHeader(status)
		fmt.Fprint(w, `{"name": "jobs"}`)
	}))
	defer proxy.Close()
	api, err := client.New(client.Config{URLs: []string{proxy.URL}, APIKey: "key"})
	if err != nil {
		t.Fatal(err)
	}
	defer api.Close()
	for _, want := range []int{ExitFailed, ExitUnavailable} {
		for _, status := range []string{"302", "400", "401", "403", "404"} {
			if _, err := api.Queue(t.Context(), status); ExitCode(err) != want {
				t.Errorf("%v: exit code %d, want %d", err, ExitCode(err), want)
			}
		}
		if _, err := api.Queue(t.Context(), "200"); err != nil {
			t.Fatal(err)
		}
	}
}
