package dev

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/fastqueue/fastqueue/auth"
	"github.com/fastqueue/fastqueue/cmd/fastqueue/cli"
)

// credentialsAt returns the password and the key of a new cluster of the user with this home directory.
func credentialsAt(t *testing.T, home string) (password, key string) {
	t.Helper()
	t.Setenv("HOME", home)
	t.Setenv("XDG_CONFIG_HOME", home)
	t.Setenv(cli.AdminVariable, "")
	d := &devCluster{dataDir: t.TempDir()}
	if err := d.loadCredentials(); err != nil {
		t.Fatal(err)
	}
	if _, ok := auth.HashAPIKey(d.key); !ok || !strings.HasPrefix(d.key, "fqk_dev-") || d.password == "" {
		t.Fatalf("the key is %q and the password %q", d.key, d.password)
	}
	return d.password, d.key
}

func TestOnlyTheSameUserGetsTheSameCredentials(t *testing.T) {
	home, file := t.TempDir(), filepath.Join(t.TempDir(), "file")
	if err := os.WriteFile(file, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	password, key := credentialsAt(t, home)
	if p, k := credentialsAt(t, home); p != password || k != key {
		t.Errorf("the second cluster has %s and %s, want %s and %s", p, k, password, key)
	}
	for name, other := range map[string]string{"another home": t.TempDir(), "no home": "", "a home that cannot be written": file} {
		if p, k := credentialsAt(t, other); p == password || k == key {
			t.Errorf("%s: the password or the key is that of another user", name)
		}
	}
}
