package cli

import (
	"errors"
	"io/fs"
	"path/filepath"
	"testing"
)

func TestPasswordOfTheVariableGoesOnlyToTheLocalNode(t *testing.T) {
	t.Setenv(AdminVariable, "the first password")
	dir := t.TempDir()
	passwordFor := func(url string) (string, error) {
		config, _, err := (&Connection{URLs: []string{url}, DataDir: dir}).localAdmin()
		return config.Password, err
	}
	if got, err := passwordFor(DefaultURL); got != "" || !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("without a node: %q, %v", got, err)
	}
	lock, err := PublishAddress(dir, "0.0.0.0:9080")
	must(t, err)
	for url, want := range map[string]string{DefaultURL: "the first password", "http://127.0.0.1:9180": "", "http://10.0.0.1:9080": ""} {
		if got, err := passwordFor(url); got != want {
			t.Errorf("%s gets the password %q (%v), want %q", url, got, err, want)
		}
	}

	password, err := firstPasswordOf(dir, true)
	must(t, err)
	if password.retire() == nil {
		t.Error("a rejected password is no error")
	}
	if got, _ := passwordFor(DefaultURL); got != "" {
		t.Error("a rejected password is tried again")
	}
	must(t, lock.Close())
	lock, err = PublishAddress(dir, "0.0.0.0:9080")
	must(t, err)
	defer lock.Close()
	if got, err := passwordFor(DefaultURL); got == "" {
		t.Errorf("the variable stays unused after a restart: %v", err)
	}
}

func TestLoginDirectoryOfTheVariable(t *testing.T) {
	dir := t.TempDir()
	t.Setenv(LoginDirVariable, dir)
	store, err := OpenLoginStore(nil)
	must(t, err)
	if want := filepath.Join(dir, "fastqueue", loginFile); store.Path() != want {
		t.Errorf("the login is in %s, want %s", store.Path(), want)
	}
	t.Setenv(LoginDirVariable, `"`+dir+`"`)
	if _, err := OpenLoginStore(nil); ExitCode(err) != ExitUsage {
		t.Errorf("with quotes: %v", err)
	}
	if _, _, err := (&Connection{URLs: []string{DefaultURL}}).Credentials(); ExitCode(err) != ExitUsage {
		t.Errorf("a command with quotes: %v", err)
	}
}
