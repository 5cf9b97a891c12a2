package cli

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"syscall"

	"github.com/fastqueue/fastqueue/auth"
	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/cluster"
)

const (
	DefaultDataDir    = "./fastqueue-data"
	AdminName         = "admin"          // the user that the first start of a cluster creates
	AdminPasswordFile = "admin-password" // in the data directory
	LocalSecretFile   = "local-secret"   // in the data directory; it lets an admin replace a lost password
)

// httpAddressFile is the file in a data directory that holds the HTTP address of its node. The node
// locks it while it runs.
const httpAddressFile = "http-address"

// PublishAddress writes the HTTP address of this node for commands on this machine. Closing the
// result ends the lock.
func PublishAddress(dataDir, address string) (*os.File, error) {
	path := filepath.Join(dataDir, httpAddressFile)
	if err := cluster.WriteFile(path, []byte(address+"\n")); err != nil {
		return nil, err
	}
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	// A command that checks whether the node runs may hold the lock for a moment, so wait.
	for err = syscall.EINTR; errors.Is(err, syscall.EINTR); {
		err = syscall.Flock(int(f.Fd()), syscall.LOCK_EX)
	}
	if err != nil {
		return nil, errors.Join(fmt.Errorf("lock %s: %w", path, err), f.Close())
	}
	return f, nil
}

// publishedAddress returns the HTTP address of the node that uses a data directory now.
func publishedAddress(dataDir string) (string, error) {
	notRunning := WithExitCode(fmt.Errorf("the node of %s is not running: start it with `fastqueue serve`", dataDir), ExitUnavailable)
	f, err := os.Open(filepath.Join(dataDir, httpAddressFile))
	if err != nil {
		return "", notRunning
	}
	defer f.Close()
	if err := syscall.Flock(int(f.Fd()), syscall.LOCK_SH|syscall.LOCK_NB); !errors.Is(err, syscall.EWOULDBLOCK) {
		return "", notRunning
	}
	b, err := os.ReadFile(f.Name())
	return strings.TrimSpace(string(b)), err
}

// LocalAdmin returns the credentials of the admin whose password the first start of a node left in
// its data directory. The password is sent only to that node, and only over a loopback address. The
// tokens are cached in the same directory.
func (c *Connection) LocalAdmin() (client.Config, error) {
	var none client.Config
	path := filepath.Join(c.DataDir, AdminPasswordFile)
	password, err := SecretOf("--data-dir", path)
	if err != nil {
		return none, err
	}
	address, err := publishedAddress(c.DataDir)
	if err != nil {
		return none, err
	}
	if len(c.URLs) != 1 || !IsLocalNode(c.URLs[0], address) {
		return none, WithExitCode(fmt.Errorf("the node of %s has the address http://%s: give it with --url", c.DataDir, address), ExitDenied)
	}
	c.URLs = []string{"http://" + Dialable(address)}
	store := newLoginStore(c.DataDir, c.URLs)
	store.isCache = true
	return client.Config{Username: AdminName, Password: password, Tokens: localTokens{store, path}}, nil
}

// IsLocalNode reports whether a URL leads to the node that listens on address, without leaving this
// machine.
func IsLocalNode(nodeURL, address string) bool {
	u, err := url.Parse(nodeURL)
	if err != nil || u.Scheme != "http" || u.Path != "" || !auth.IsLoopback(u.Host) {
		return false
	}
	host, port, err := net.SplitHostPort(address)
	return err == nil && port == u.Port() && (IsWildcard(host) || auth.IsLoopback(host))
}

// Dialable replaces the wildcard of a listen address by a loopback address.
func Dialable(address string) string {
	host, port, err := net.SplitHostPort(address)
	if err == nil && IsWildcard(host) {
		return net.JoinHostPort("127.0.0.1", port)
	}
	return address
}

// localTokens caches the tokens of the local admin. It renames the file with the password when the
// node rejects it, because a few wrong passwords block all logins from an address.
type localTokens struct {
	*LoginStore
	passwordFile string
}

// Update implements client.TokenStore.
func (t localTokens) Update(ctx context.Context, renew func(client.Tokens) (client.Tokens, error)) error {
	err := t.LoginStore.Update(ctx, renew)
	if e, ok := errors.AsType[*client.Error](err); ok && e.Code == client.CodeInvalidCredentials {
		old := t.passwordFile + ".old"
		return errors.Join(WithExitCode(fmt.Errorf("the password of %s was changed, so %s is now %s: log in with `fastqueue auth login %[1]s`",
			AdminName, t.passwordFile, filepath.Base(old)), ExitDenied), os.Rename(t.passwordFile, old))
	}
	return err
}

func IsWildcard(host string) bool {
	ip := net.ParseIP(host)
	return host == "" || ip != nil && ip.IsUnspecified()
}
