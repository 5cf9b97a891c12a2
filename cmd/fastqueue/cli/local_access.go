package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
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

// rejectedVariableFile exists in a data directory after its node has rejected the password in
// AdminVariable. The next start removes it, because the variable may have a new value then.
const rejectedVariableFile = "admin-password.rejected"

// PublishAddress writes the HTTP address of this node for commands on this machine. Closing the
// result ends the lock.
func PublishAddress(dataDir, address string) (*os.File, error) {
	if err := os.Remove(filepath.Join(dataDir, rejectedVariableFile)); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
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

// HasLocalAdmin reports whether a command with only these flags, and without any variable, is the admin.
func (c *Connection) HasLocalAdmin() bool {
	_, source, err := c.localAdmin()
	return err == nil && source != "$"+AdminVariable
}

// localAdmin returns the credentials of the admin for the node that runs in the data directory, and
// where the password comes from. The password is sent only to that node, and only over a loopback
// address. The tokens are cached in the same directory, which has the cluster's keys anyway.
func (c *Connection) localAdmin() (config client.Config, source string, err error) {
	address, notRunning := publishedAddress(c.DataDir)
	password, err := firstPasswordOf(c.DataDir, notRunning == nil)
	if err = cmp.Or(err, notRunning); err != nil {
		return config, "", err
	}
	if len(c.URLs) != 1 || !IsLocalNode(c.URLs[0], address) {
		return config, "", WithExitCode(fmt.Errorf("the node of %s has the address http://%s: give it with --url", c.DataDir, address), ExitDenied)
	}
	c.URLs = []string{"http://" + Dialable(address)}
	store := newLoginStore(c.DataDir, c.URLs)
	store.isCache = true
	return client.Config{Username: AdminName, Password: password.text, Tokens: localTokens{store, password}}, password.source, nil
}

// firstPassword is the password with which a cluster has created the admin.
type firstPassword struct {
	text, source string
	retire       func() error // keeps later commands from trying it, and returns the error for the user
}

// firstPasswordOf reads the file that the first start of a node has left. A node that got the password
// in a variable leaves no file, but the commands in its container have the same variable.
func firstPasswordOf(dataDir string, nodeRuns bool) (firstPassword, error) {
	const logIn = "log in with `fastqueue auth login " + AdminName + "`"
	path, rejected := filepath.Join(dataDir, AdminPasswordFile), filepath.Join(dataDir, rejectedVariableFile)
	if text := SecretOfVariable(AdminVariable); text != "" && nodeRuns && !FileExists(path) && !FileExists(rejected) {
		return firstPassword{text, "$" + AdminVariable, func() error {
			return errors.Join(fmt.Errorf("$%s is not the current password of %s: %s", AdminVariable, AdminName, logIn),
				cluster.WriteFile(rejected, nil))
		}}, nil
	}
	text, err := SecretOf("--data-dir", path)
	return firstPassword{text, path, func() error {
		return errors.Join(fmt.Errorf("the password of %s was changed, so %s is now %s.old: %s", AdminName, path, AdminPasswordFile, logIn),
			os.Rename(path, path+".old"))
	}}, err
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

// localTokens caches the tokens of the local admin. It retires the password when the node rejects it,
// because a few wrong passwords block all logins from an address.
type localTokens struct {
	*LoginStore
	password firstPassword
}

// Update implements client.TokenStore.
func (t localTokens) Update(ctx context.Context, renew func(client.Tokens) (client.Tokens, error)) error {
	err := t.LoginStore.Update(ctx, renew)
	if e, ok := errors.AsType[*client.Error](err); ok && e.Code == client.CodeInvalidCredentials {
		return WithExitCode(t.password.retire(), ExitDenied)
	}
	return err
}

func IsWildcard(host string) bool {
	ip := net.ParseIP(host)
	return host == "" || ip != nil && ip.IsUnspecified()
}
