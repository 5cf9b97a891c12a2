package node

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"filippo.io/age"
)

func TestKeysOfBackups(t *testing.T) {
	//lint:ignore SA1019 Users have keys of this kind.
	key, err := age.GenerateX25519Identity()
	must(t, err)
	hybrid, err := age.GenerateHybridIdentity()
	must(t, err)
	public, secret := key.Recipient().String(), key.String()
	file := func(text string) string {
		path := filepath.Join(t.TempDir(), "keys.txt")
		must(t, os.WriteFile(path, []byte(text), 0o600))
		return path
	}
	check := func(given any, found int, err error, want string) {
		t.Helper()
		got := fmt.Sprint(found, " keys")
		if err != nil {
			got = err.Error()
		}
		if !strings.Contains(got, want) || strings.Contains(got, secret[20:40]) {
			t.Errorf("%q: %s; want %q and no secret", given, got, want)
		}
	}
	identity, ssh := file("# public key: "+public+"\n"+secret+"\n"), "ssh-ed25519 AAAAC3Nza/x"
	t.Setenv("HOME", filepath.Dir(file(public)))
	for _, c := range []struct {
		want   string
		values []string
	}{
		{"0 keys", nil},
		{"1 keys", []string{public + "\n"}},
		{"1 keys", []string{hybrid.Recipient().String()}},
		{"3 keys", []string{public, file("\ufeff# two\r\n" + public + " \r\n\r\n  " + public)}},
		{"1 keys", []string{"~/keys.txt"}},
		{"is empty", []string{}},
		{"has a secret key", []string{secret}},
		{"has a secret key", []string{identity}},
		{"SSH key", []string{ssh}},
		{"SSH key", []string{file(ssh)}},
		{"must have public keys", []string{public[:len(public)-1]}},
		{"no recipients found", []string{file("# nobody\n")}},
		{"no such file", []string{"missing.txt"}},
		{"post-quantum", []string{public, hybrid.Recipient().String()}},
	} {
		found, err := readRecipients(c.values)
		check(c.values, len(found), err, c.want)
	}
	for path, want := range map[string]string{
		"": "0 keys", identity: "1 keys", file("\ufeff" + secret + "\r\n" + hybrid.String() + " \r\n"): "2 keys",
		file(public): "must have secret keys", file(secret[:len(secret)-1]): "must have secret keys", file(""): "no identities found",
		secret: "give the name of the file", "missing.txt": "no such file", file("age-encryption.org/v1\n"): "itself encrypted",
	} {
		found, err := readIdentities(path)
		check(path, len(found), err, want)
	}
}
