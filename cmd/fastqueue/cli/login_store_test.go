package cli

import (
	"context"
	"errors"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/cluster"
	"github.com/fastqueue/fastqueue/systemtest/fixture"
)

func testLoginStore(t *testing.T, urls ...string) *LoginStore {
	t.Helper()
	s, err := OpenLoginStore(urls)
	if err != nil {
		t.Fatal(err)
	}
	return s
}

// Addresses that are given together are one cluster, with one login.
func TestLoginBelongsToItsAddresses(t *testing.T) {
	fixture.WithoutCredentials(t)
	keepLogin(t, "ada", "old", "http://a:1", "http://x:1")
	keepLogin(t, "ada", "ab", "http://a:1", "http://b:1")
	keepLogin(t, "bob", "c", "http://c:1")
	for _, tc := range []struct {
		urls []string
		want string
	}{
		{[]string{"http://b:1", "http://a:1"}, "ab"},
		{[]string{"http://a:1"}, "ab"},
		{[]string{"http://b:1"}, "ab"},
		{[]string{"http://new:1", "http://b:1"}, "ab"},
		{[]string{"http://c:1", "http://a:1"}, "c"},
		{[]string{"http://x:1"}, ""}, // the newer login for a:1 did not name it
		{[]string{"http://new:1"}, ""},
		{[]string{"https://a:1"}, ""},
	} {
		if got, err := testLoginStore(t, tc.urls...).read(); err != nil || got.Access != tc.want {
			t.Errorf("%v: %+v, %v, want %q", tc.urls, got, err, tc.want)
		}
	}
	s := testLoginStore(t, "http://new:1", "http://b:1")
	renew := func(client.Tokens) (client.Tokens, error) { return client.Tokens{Access: "renewed", Refresh: "r"}, nil }
	if err := s.Update(t.Context(), renew); err != nil {
		t.Fatal(err)
	}
	if got, err := testLoginStore(t, "http://new:1").read(); err != nil || got.Access != "" {
		t.Errorf("a renewal gave the login another address: %+v, %v", got, err)
	}
	if got, err := testLoginStore(t, "http://a:1").read(); err != nil || got.Access != "renewed" {
		t.Errorf("after a renewal: %+v, %v", got, err)
	}
}

func TestOnlyItsOwnerReadsALogin(t *testing.T) {
	configDir := fixture.WithoutCredentials(t)
	dir := filepath.Join(configDir, "fastqueue")
	if err := os.Mkdir(dir, 0o755); err != nil { // like a user who creates it for a configuration file
		t.Fatal(err)
	}
	keepLogin(t, "ada", "a", "http://a:1")
	for path, want := range map[string]os.FileMode{dir: 0o700, filepath.Join(dir, loginFile): 0o600} {
		if info, err := os.Stat(path); err != nil || info.Mode().Perm() != want {
			t.Errorf("%s has mode %v, %v, want %v", path, info.Mode().Perm(), err, want)
		}
	}
}

func TestFailedRenewalKeepsTheLogin(t *testing.T) {
	fixture.WithoutCredentials(t)
	keepLogin(t, "ada", "a", "http://a:1")
	keepLogin(t, "bob", "b", "http://b:1")
	s := testLoginStore(t, "http://a:1")
	failure := errors.New("refused")
	if err := s.Update(t.Context(), func(client.Tokens) (client.Tokens, error) { return client.Tokens{}, failure }); !errors.Is(err, failure) {
		t.Errorf("error %v, want the renewal's", err)
	}
	if got, err := s.read(); err != nil || got.Access != "a" || got.Username != "ada" {
		t.Errorf("after a renewal that failed: %+v, %v", got, err)
	}
	if err := s.Update(t.Context(), func(client.Tokens) (client.Tokens, error) { return client.Tokens{}, nil }); err != nil {
		t.Fatal(err)
	}
	all, err := s.readAll()
	if err != nil || len(all) != 1 || all["http://b:1"].Access != "b" {
		t.Errorf("the file holds %v, %v, want bob's login alone", all, err)
	}
}

// Concurrent commands renew the tokens one after the other.
func TestConcurrentRenewals(t *testing.T) {
	fixture.WithoutCredentials(t)
	keepLogin(t, "ada", "0", "http://a:1")
	var verbs sync.WaitGroup
	for range 20 {
		s := testLoginStore(t, "http://a:1") // as every process opens it
		verbs.Go(func() {
			err := s.Update(t.Context(), func(old client.Tokens) (client.Tokens, error) {
				n, err := strconv.Atoi(old.Access)
				return client.Tokens{Access: strconv.Itoa(n + 1), Refresh: "r"}, err
			})
			if err != nil {
				t.Error(err)
			}
		})
	}
	verbs.Wait()
	if got, err := testLoginStore(t, "http://a:1").read(); err != nil || got.Access != "20" {
		t.Errorf("after 20 renewals: %+v, %v", got, err)
	}
}

func TestLockOfLoginsEndsWithTheContext(t *testing.T) {
	fixture.WithoutCredentials(t)
	s := testLoginStore(t, "http://a:1")
	lock, err := s.lock(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	defer lock.Close()
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	renew := func(client.Tokens) (client.Tokens, error) {
		t.Error("renewed beside another process")
		return client.Tokens{}, nil
	}
	if err := s.Update(ctx, renew); !errors.Is(err, context.Canceled) {
		t.Errorf("error %v, want the context's", err)
	}
}

// withoutWriting makes a store behave as on a disk that is read-only: the lock can be taken,
// nothing can be written. It returns the warnings.
func withoutWriting(s *LoginStore) (warnings *[]string) {
	warnings = new([]string)
	s.warn = func(text string) { *warnings = append(*warnings, text) }
	s.write = func(path string, _ []byte) error { return &os.PathError{Op: "open", Path: path, Err: syscall.EROFS} }
	return warnings
}

func TestLoginWorksOnAReadOnlyDisk(t *testing.T) {
	configDir := fixture.WithoutCredentials(t)
	keepLogin(t, "ada", "fresh", "http://a:1")
	if err := os.Remove(filepath.Join(configDir, "fastqueue", loginLockFile)); err != nil {
		t.Fatal(err)
	}
	if err := os.Mkdir(filepath.Join(configDir, "fastqueue", loginLockFile), 0o500); err != nil { // can't be opened for writing
		t.Fatal(err)
	}
	s := testLoginStore(t, "http://a:1")
	warnings := withoutWriting(s)
	same := func(old client.Tokens) (client.Tokens, error) { return old, nil }
	if err := s.Update(t.Context(), same); err != nil || len(*warnings) != 0 {
		t.Errorf("a fresh login: %v, warnings %q", err, *warnings)
	}
	for i, want := range []string{"fresh", "renewed", "renewed again"} { // each renewal begins with what the last one left
		var had string
		err := s.Update(t.Context(), func(old client.Tokens) (client.Tokens, error) {
			had = old.Access
			return client.Tokens{Access: []string{"renewed", "renewed again", "renewed again"}[i], Refresh: "r"}, nil
		})
		if err != nil || had != want {
			t.Errorf("renewal %d had %q, %v; want %q", i, had, err, want)
		}
	}
	if len(*warnings) != 2 || !strings.Contains((*warnings)[0], "log in again") {
		t.Errorf("warnings %q, want one for each renewal that could not be kept", *warnings)
	}
}

func TestLoginAndLogoutNeedAWritableFile(t *testing.T) {
	fixture.WithoutCredentials(t)
	keepLogin(t, "ada", "a", "http://a:1")
	change := func(client.Tokens) (client.Tokens, error) { return client.Tokens{Access: "b", Refresh: "r"}, nil }
	s := testLoginStore(t, "http://a:1")
	s.Username = "ada"
	withoutWriting(s)
	if err := s.Update(t.Context(), change); ExitCode(err) != cluster.ExitStorage {
		t.Errorf("login: %v with code %d, want %d", err, ExitCode(err), cluster.ExitStorage)
	}

	node := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { _, _ = w.Write([]byte(`{}`)) }))
	defer node.Close()
	keepLogin(t, "ada", "a", node.URL)
	s = testLoginStore(t, node.URL)
	withoutWriting(s)
	_, err := EndLogin(t.Context(), &Connection{URLs: []string{node.URL}}, s)
	if err == nil || strings.Count(err.Error(), syscall.EROFS.Error()) != 1 || ExitCode(err) != cluster.ExitStorage {
		t.Errorf("log-out: %v with code %d; want the reason once, and %d", err, ExitCode(err), cluster.ExitStorage)
	}
}

func TestDamagedLoginFileIsDeleted(t *testing.T) {
	fixture.WithoutCredentials(t)
	s := testLoginStore(t, "http://a:1")
	var warnings []string
	s.warn = func(text string) { warnings = append(warnings, text) }
	login := func(username string) error {
		s.Username = username
		return s.Update(t.Context(), func(client.Tokens) (client.Tokens, error) { return client.Tokens{Access: "b", Refresh: "r"}, nil })
	}
	for what, use := range map[string]func() error{
		"read": func() error { _, err := s.read(); return err },
		"logout": func() error {
			_, err := EndLogin(t.Context(), &Connection{URLs: []string{"http://a:1"}}, s)
			return err
		},
		"login": func() error { return login("bob") },
	} {
		if err := login("ada"); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(s.Path(), []byte("{"), 0o600); err != nil {
			t.Fatal(err)
		}
		warnings = nil
		if err := use(); err != nil || len(warnings) != 1 || !strings.Contains(warnings[0], "log in again") {
			t.Errorf("%s: %v, warnings %q", what, err, warnings)
		}
		if got, err := s.read(); err != nil || got.Username != map[string]string{"login": "bob"}[what] {
			t.Errorf("after a %s: %+v, %v", what, got, err)
		}
	}
}
