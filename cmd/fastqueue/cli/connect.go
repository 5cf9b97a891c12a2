package cli

import (
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"net"
	"net/url"
	"os"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/fastqueue/fastqueue/auth"
	"github.com/fastqueue/fastqueue/client"
)

// DefaultURL is the address of a node with default settings on this machine.
const DefaultURL = "http://127.0.0.1:9080"

// RetryTimeout is how long commands retry requests that had no effect. It is longer than most
// elections.
const RetryTimeout = 3 * time.Second

// Connection has the addresses of nodes and the credentials for them.
type Connection struct {
	URLs         []string
	Username     string
	PasswordFile string
	apiKeyFile   string
	DataDir      string // of a node on this machine
	trust

	AnyOrder bool // begin with a random node instead of the first
}

func (c *Connection) AddFlags(f *pflag.FlagSet) {
	AddURLFlag(f, &c.URLs, "address of a node; give several, and the command tries them in turn")
	f.StringVar(&c.Username, "username", "", "user to log in as, with --password-file or $"+PasswordVariable)
	f.StringVar(&c.PasswordFile, "password-file", "", "file with the password of --username")
	f.StringVar(&c.apiKeyFile, "api-key-file", "", "file with an API key (or $"+APIKeyVariable+") or a token, instead of --username; it can change at any time")
	f.StringVar(&c.DataDir, "data-dir", DefaultDataDir, "data directory of a node on this machine; its admin password is used if there are no other credentials")
	c.trust.addFlags(f)
}

// Open returns a client with the first credentials that exist: an API key, a user and password, a
// token, a login, or the admin password of a node on this machine.
func (c *Connection) Open() (*client.Client, error) {
	config, _, err := c.Credentials()
	if err != nil {
		return nil, err
	}
	if !HasCredential(&config) {
		return nil, c.noCredential()
	}
	return c.Connect(config)
}

// OpenAnonymous returns a client for requests that may work without credentials.
func (c *Connection) OpenAnonymous() (*client.Client, error) {
	config, _, err := c.Credentials()
	if err != nil {
		return nil, err
	}
	return c.Connect(config)
}

// Connect returns a client for a configuration that has only credentials.
func (c *Connection) Connect(config client.Config) (*client.Client, error) {
	config.URLs, config.Ordered, config.RetryTimeout = c.URLs, !c.AnyOrder, RetryTimeout
	var err error
	if config.TLS, err = c.trust.TLSConfig(); err != nil {
		return nil, err
	}
	config.WithoutRollbacks = true // receive --exec and --post run no steps
	config.APIDefaults = true
	config.OnIgnoredFields = warnOfIgnoredFields(Protected(os.Stderr))
	cl, err := client.New(config)
	if err != nil {
		return nil, Usage(fmt.Errorf("--url: %w", err))
	}
	return cl, nil
}

func HasCredential(c *client.Config) bool {
	return c.APIKey != "" || c.Username != "" || c.Token != "" || c.Tokens != nil
}

// Credentials returns the first credentials that exist, and describes them. It is not
// an error if there are none.
func (c *Connection) Credentials() (config client.Config, description string, err error) {
	key, source, err := c.apiKey()
	if key != "" && !c.skipsDevKey() || err != nil {
		what := "API key of "
		if tokenForm.MatchString(key) {
			what = "token of "
		}
		return client.Config{APIKey: key, APIKeyFile: c.apiKeyFile}, what + source, err
	}
	password, source, err := c.password()
	switch {
	case err != nil:
		return config, "", err
	case c.Username != "" && password != "":
		return client.Config{Username: c.Username, Password: password}, fmt.Sprintf("user %s with the password of %s", c.Username, source), nil
	case c.PasswordFile != "" && c.Username == "":
		return config, "", Usage(errors.New("--password-file needs --username: give both"))
	}
	if token, err := keyOfVariable(TokenVariable); c.Username == "" && (token != "" || err != nil) {
		return client.Config{Token: token}, "access token of $" + TokenVariable, err
	}
	if store, err := OpenLoginStore(c.URLs); ExitCode(err) == ExitUsage {
		return config, "", err
	} else if err == nil { // without a home directory there are no logins
		login, err := store.read()
		if err != nil {
			return config, "", err
		}
		if login.Refresh != "" && (c.Username == "" || c.Username == login.Username) {
			return client.Config{Tokens: store}, "login of " + login.Username, nil
		}
	}
	if c.Username == "" || c.Username == AdminName {
		if config, source, err = c.localAdmin(); err == nil {
			return config, fmt.Sprintf("user %s with the password of %s", AdminName, source), nil
		}
	}
	return config, "", nil
}

// DevKeyPrefix is the start of the API key that "fastqueue dev" exports for the libraries.
const DevKeyPrefix = auth.APIKeyPrefix + "dev-"

// skipsDevKey reports whether a user takes the place of the key of dev. Its export line has both, because no key can be an admin.
func (c *Connection) skipsDevKey() bool {
	return c.Username != "" && c.apiKeyFile == "" && strings.HasPrefix(SecretOfVariable(APIKeyVariable), DevKeyPrefix)
}

// tokenForm matches a JSON Web Token.
var tokenForm = regexp.MustCompile(`^ey[\w-]+\.[\w-]+\.[\w-]*$`)

// apiKey returns the API key or token that was given, if any, and where it comes from. A text that
// can't be one is never sent to a node.
func (c *Connection) apiKey() (key, source string, err error) {
	if c.apiKeyFile == "" {
		source = "$" + APIKeyVariable
		key, err = keyOfVariable(APIKeyVariable)
	} else if key, err = SecretOf("--api-key-file", c.apiKeyFile); err == nil {
		source = "--api-key-file " + c.apiKeyFile
		key = strings.TrimSpace(key)
	}
	if key != "" && !strings.HasPrefix(key, auth.APIKeyPrefix) && !tokenForm.MatchString(key) {
		return "", source, Usage(fmt.Errorf("%s is not an API key, because those begin with %s, and not a token (JWT): create a key with `fastqueue auth api-key create`, or give a password with --username and --password-file", source, auth.APIKeyPrefix))
	}
	if err == nil {
		key, err = asKey(source, key)
	}
	return key, source, err
}

// password returns the password of --username and where it comes from. It is empty if there is
// none.
func (c *Connection) password() (password, source string, err error) {
	if c.PasswordFile != "" {
		password, err = SecretOf("--password-file", c.PasswordFile)
		return password, "--password-file " + c.PasswordFile, err
	}
	password, err = PasswordOfVariable(PasswordVariable)
	return password, "$" + PasswordVariable, err
}

// noCredential explains how to get credentials.
func (c *Connection) noCredential() error {
	if c.Username != "" {
		return WithExitCode(fmt.Errorf("no password for %s: log in with `fastqueue auth login %s`, or give --password-file or $%s",
			c.Username, c.Username, PasswordVariable), ExitDenied)
	}
	login := "fastqueue auth login USER"
	if !slices.Equal(c.URLs, []string{DefaultURL}) {
		for _, u := range c.URLs {
			login += " --url " + u
		}
	}
	address := strings.Join(c.URLs, ", ")
	_, _, localErr := c.localAdmin()
	if ExitCode(localErr) != ExitDenied && len(c.URLs) == 1 && !mayListen(c.URLs[0]) {
		return WithExitCode(fmt.Errorf("no node is running at %s: start one with `fastqueue serve`, or give the address of a running node with --url", address), ExitUnavailable)
	}
	if !errors.Is(localErr, fs.ErrNotExist) && !errors.Is(localErr, fs.ErrPermission) {
		return WithExitCode(fmt.Errorf("%w, or log in at %s with `%s`", localErr, address, login), ExitCode(localErr))
	}
	return WithExitCode(fmt.Errorf("not logged in at %s: run `%s`, or give --api-key-file, $%s, or --username with --password-file%s",
		address, login, APIKeyVariable, c.otherLogins()), ExitDenied)
}

// mayListen returns false if the URL is on this machine and its port accepts no connections.
func mayListen(nodeURL string) bool {
	u, err := url.Parse(nodeURL)
	if err != nil || !auth.IsLoopback(u.Host) {
		return true
	}
	conn, err := net.Dial("tcp", u.Host)
	return err == nil && conn.Close() == nil
}

// otherLogins explains how to use a login that was made at another address of the same cluster.
func (c *Connection) otherLogins() string {
	store, err := OpenLoginStore(c.URLs)
	if err != nil {
		return ""
	}
	all, err := store.readAll()
	if err != nil || len(all) == 0 {
		return ""
	}
	return fmt.Sprintf(". You are logged in at %s: if that is the same cluster, add that address with --url",
		strings.Join(slices.Sorted(maps.Keys(all)), " and at "))
}

// UserAndPassword returns the user that a command is about, and the current password. It asks for a
// password that was not given.
func (c *Connection) UserAndPassword(cmd *cobra.Command, args []string) (username, password string, err error) {
	username = c.Username
	if len(args) > 0 {
		if username != "" && cmd.Flags().Changed("username") && Origin(cmd.Flags().Lookup("username")) == "command line" && username != args[0] {
			return "", "", Usage(fmt.Errorf("--username %s and the argument %s name different users: give only one of them", username, args[0]))
		}
		username = args[0]
	}
	if username == "" {
		return "", "", Usage(fmt.Errorf("the name of the user is missing: give it, for example %s ada", cmd.CommandPath()))
	}
	instead := "--password-file or $" + PasswordVariable
	if c.Username == "" || c.Username == username || IsTyped(cmd.Flags().Lookup("password-file")) {
		password, _, err := c.password()
		if password != "" || err != nil {
			return username, password, err
		}
	} else { // the environment has the password of another user
		instead = "--password-file"
	}
	password, err = askPassword(cmd, "Password of "+username, instead)
	return username, password, err
}

// ConfiguredConnection returns the connection that the environment and the configuration file
// describe, and its flags.
func (c *Configuration) ConfiguredConnection() (*Connection, *pflag.FlagSet, error) {
	var to Connection
	plain := &cobra.Command{}
	to.AddFlags(plain.Flags())
	return &to, plain.Flags(), c.Resolve(plain)
}

// ConnectionOf returns the connection that the flags of a command describe.
func ConnectionOf(f *pflag.FlagSet) *Connection {
	value := func(flag string) string { return f.Lookup(flag).Value.String() }
	to := &Connection{Username: value("username"), PasswordFile: value("password-file"), apiKeyFile: value("api-key-file"), DataDir: value("data-dir"), trust: trustOf(f)}
	if urls, ok := f.Lookup("url").Value.(pflag.SliceValue); ok {
		to.URLs = urls.GetSlice()
	}
	return to
}

// Overriding returns the setting that makes other commands ignore a login as username, or nothing.
// It ignores the flags that were typed for cmd, because they apply only to that command.
func Overriding(cmd *cobra.Command, username string) (string, error) {
	settings, err := LoadConfiguration(cmd)
	if err != nil {
		return "", err
	}
	next, flags, err := settings.ConfiguredConnection()
	if err != nil {
		return "", err
	}
	switch {
	case next.apiKeyFile != "":
		return Origin(flags.Lookup("api-key-file")), nil
	case SecretOfVariable(APIKeyVariable) != "" && !next.skipsDevKey():
		return APIKeyVariable, nil
	case next.Username != "" && next.Username != username:
		return Origin(flags.Lookup("username")), nil
	case next.Username == "" && SecretOfVariable(TokenVariable) != "":
		return TokenVariable, nil
	}
	return "", nil
}

// OpenAs returns a client that logs in as a user.
func (c *Connection) OpenAs(username, password string) (*client.Client, error) {
	return c.Connect(client.Config{Username: username, Password: password})
}
