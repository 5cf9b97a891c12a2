package main

import (
	"errors"
	"fmt"
	"io/fs"
	"iter"
	"maps"
	"net"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/fastqueue/fastqueue/auth"
	"github.com/fastqueue/fastqueue/client"
)

const (
	defaultURL       = "http://127.0.0.1:9080"
	passwordVariable = variablePrefix + "PASSWORD"
	apiKeyVariable   = variablePrefix + "API_KEY"
	tokenVariable    = variablePrefix + "TOKEN"
)

// retryTimeout is how long commands retry requests that had no effect. It is longer than most
// elections.
const retryTimeout = 3 * time.Second

// connection has the addresses of nodes and the credentials for them.
type connection struct {
	urls         []string
	username     string
	passwordFile string
	apiKeyFile   string
	dataDir      string // of a node on this machine
	trust

	anyOrder bool // begin with a random node instead of the first
}

func (c *connection) addFlags(f *pflag.FlagSet) {
	addURLFlag(f, &c.urls, "address of a node; give several, and the command tries them in turn")
	f.StringVar(&c.username, "username", "", "user to log in as, with --password-file or $"+passwordVariable)
	f.StringVar(&c.passwordFile, "password-file", "", "file with the password of --username")
	f.StringVar(&c.apiKeyFile, "api-key-file", "", "file with an API key (or $"+apiKeyVariable+") or a token, instead of --username; it can change at any time")
	f.StringVar(&c.dataDir, "data-dir", defaultDataDir, "data directory of a node on this machine; its admin password is used if there are no other credentials")
	c.trust.addFlags(f)
}

// open returns a client with the first credentials that exist: an API key, a user and password, a
// token, a login, or the admin password of a node on this machine.
func (c *connection) open() (*client.Client, error) {
	config, _, err := c.credentials()
	if err != nil {
		return nil, err
	}
	if !hasCredential(&config) {
		return nil, c.noCredential()
	}
	return c.connect(config)
}

// openAnonymous returns a client for requests that may work without credentials.
func (c *connection) openAnonymous() (*client.Client, error) {
	config, _, err := c.credentials()
	if err != nil {
		return nil, err
	}
	return c.connect(config)
}

// connect returns a client for a configuration that has only credentials.
func (c *connection) connect(config client.Config) (*client.Client, error) {
	config.URLs, config.Ordered, config.RetryTimeout = c.urls, !c.anyOrder, retryTimeout
	var err error
	if config.TLS, err = c.trust.config(); err != nil {
		return nil, err
	}
	config.OnIgnoredFields = warnOfIgnoredFields(protected(os.Stderr))
	cl, err := client.New(config)
	if err != nil {
		return nil, usage(fmt.Errorf("--url: %w", err))
	}
	return cl, nil
}

func hasCredential(c *client.Config) bool {
	return c.APIKey != "" || c.Username != "" || c.Token != "" || c.Tokens != nil
}

// credentials returns the first credentials that exist, and describes them. It is not
// an error if there are none.
func (c *connection) credentials() (config client.Config, description string, err error) {
	key, source, err := c.apiKey()
	if key != "" || err != nil {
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
	case c.username != "" && password != "":
		return client.Config{Username: c.username, Password: password}, fmt.Sprintf("user %s with the password of %s", c.username, source), nil
	case c.passwordFile != "" && c.username == "":
		return config, "", usage(errors.New("--password-file needs --username: give both"))
	}
	if token, err := keyOfVariable(tokenVariable); c.username == "" && (token != "" || err != nil) {
		return client.Config{Token: token}, "access token of $" + tokenVariable, err
	}
	if store, err := openLoginStore(c.urls); err == nil { // without a home directory there are no logins
		login, err := store.read()
		if err != nil {
			return config, "", err
		}
		if login.Refresh != "" && (c.username == "" || c.username == login.Username) {
			return client.Config{Tokens: store}, "login of " + login.Username, nil
		}
	}
	if c.username == "" || c.username == adminName {
		if config, err = c.localAdmin(); err == nil {
			return config, fmt.Sprintf("user %s with the password of %s", adminName, filepath.Join(c.dataDir, adminPasswordFile)), nil
		}
	}
	return config, "", nil
}

// tokenForm matches a JSON Web Token.
var tokenForm = regexp.MustCompile(`^ey[\w-]+\.[\w-]+\.[\w-]*$`)

// apiKey returns the API key or token that was given, if any, and where it comes from. A text that
// can't be one is never sent to a node.
func (c *connection) apiKey() (key, source string, err error) {
	if c.apiKeyFile == "" {
		source = "$" + apiKeyVariable
		key, err = keyOfVariable(apiKeyVariable)
	} else if key, err = secretOf("--api-key-file", c.apiKeyFile); err == nil {
		source = "--api-key-file " + c.apiKeyFile
		key = strings.TrimSpace(key)
	}
	if key != "" && !strings.HasPrefix(key, auth.APIKeyPrefix) && !tokenForm.MatchString(key) {
		return "", source, usage(fmt.Errorf("%s is not an API key, because those begin with %s, and not a token (JWT): create a key with `fastqueue auth api-key create`, or give a password with --username and --password-file", source, auth.APIKeyPrefix))
	}
	if err == nil {
		key, err = asKey(source, key)
	}
	return key, source, err
}

// password returns the password of --username and where it comes from. It is empty if there is
// none.
func (c *connection) password() (password, source string, err error) {
	if c.passwordFile != "" {
		password, content, err := secretAndContent("--password-file", c.passwordFile)
		return forLogin(password, strings.TrimRight(content, "\r\n")), "--password-file " + c.passwordFile, err
	}
	password, err = passwordOfVariable(passwordVariable)
	return forLogin(password, os.Getenv(passwordVariable)), "$" + passwordVariable, err
}

// noCredential explains how to get credentials.
func (c *connection) noCredential() error {
	if c.username != "" {
		return exitError{fmt.Errorf("no password for %s: log in with `fastqueue auth login %s`, or give --password-file or $%s",
			c.username, c.username, passwordVariable), exitDenied}
	}
	login := "fastqueue auth login USER"
	if !slices.Equal(c.urls, []string{defaultURL}) {
		for _, u := range c.urls {
			login += " --url " + u
		}
	}
	address := strings.Join(c.urls, ", ")
	_, localErr := c.localAdmin()
	if exitCode(localErr) != exitDenied && len(c.urls) == 1 && !mayListen(c.urls[0]) {
		return exitError{fmt.Errorf("no node is running at %s: start one with `fastqueue serve`, or give the address of a running node with --url", address), exitUnavailable}
	}
	if !errors.Is(localErr, fs.ErrNotExist) && !errors.Is(localErr, fs.ErrPermission) {
		return exitError{fmt.Errorf("%w, or log in at %s with `%s`", localErr, address, login), exitCode(localErr)}
	}
	return exitError{fmt.Errorf("not logged in at %s: run `%s`, or give --api-key-file, $%s, or --username with --password-file%s",
		address, login, apiKeyVariable, c.otherLogins()), exitDenied}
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
func (c *connection) otherLogins() string {
	store, err := openLoginStore(c.urls)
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

// userAndPassword returns the user that a command is about, and the current password. It asks for a
// password that was not given.
func (c *connection) userAndPassword(cmd *cobra.Command, args []string) (username, password string, err error) {
	username = c.username
	if len(args) > 0 {
		if username != "" && cmd.Flags().Changed("username") && origin(cmd.Flags().Lookup("username")) == "command line" && username != args[0] {
			return "", "", usage(fmt.Errorf("--username %s and the argument %s name different users: give only one of them", username, args[0]))
		}
		username = args[0]
	}
	if username == "" {
		return "", "", usage(fmt.Errorf("the name of the user is missing: give it, for example %s ada", cmd.CommandPath()))
	}
	instead := "--password-file or $" + passwordVariable
	if c.username == "" || c.username == username || isTyped(cmd.Flags().Lookup("password-file")) {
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

// configuredConnection returns the connection that the environment and the configuration file
// describe, and its flags.
func (c *configuration) configuredConnection() (*connection, *pflag.FlagSet, error) {
	var to connection
	plain := &cobra.Command{}
	to.addFlags(plain.Flags())
	return &to, plain.Flags(), c.resolve(plain)
}

// connectionOf returns the connection that the flags of a command describe.
func connectionOf(f *pflag.FlagSet) *connection {
	value := func(flag string) string { return f.Lookup(flag).Value.String() }
	to := &connection{username: value("username"), passwordFile: value("password-file"), apiKeyFile: value("api-key-file"), dataDir: value("data-dir"), trust: trustOf(f)}
	if urls, ok := f.Lookup("url").Value.(pflag.SliceValue); ok {
		to.urls = urls.GetSlice()
	}
	return to
}

// overriding returns the setting that makes other commands ignore a login as username, or nothing.
// It ignores the flags that were typed for cmd, because they apply only to that command.
func overriding(cmd *cobra.Command, username string) (string, error) {
	settings, err := loadConfiguration(cmd)
	if err != nil {
		return "", err
	}
	next, flags, err := settings.configuredConnection()
	if err != nil {
		return "", err
	}
	switch {
	case next.apiKeyFile != "":
		return origin(flags.Lookup("api-key-file")), nil
	case secretOfVariable(apiKeyVariable) != "":
		return apiKeyVariable, nil
	case next.username != "" && next.username != username:
		return origin(flags.Lookup("username")), nil
	case next.username == "" && secretOfVariable(tokenVariable) != "":
		return tokenVariable, nil
	}
	return "", nil
}

// openAs returns a client that logs in as a user.
func (c *connection) openAs(username, password string) (*client.Client, error) {
	return c.connect(client.Config{Username: username, Password: password})
}

func openFor(to *connection, _ *output) (*client.Client, error) { return to.open() }

// newAPICommand completes a command that makes requests to a cluster. run gets a client that has
// credentials. Without an output, the command has no flag --output.
func newAPICommand(c *cobra.Command, out *output, run func(c *cobra.Command, api *client.Client, args []string) error) *cobra.Command {
	var to connection
	to.addFlags(c.Flags())
	if out != nil {
		out.addFlags(c.Flags())
	}
	c.RunE = func(c *cobra.Command, args []string) error {
		api, err := to.open()
		if err != nil {
			return err
		}
		defer api.Close()
		return run(c, api, args)
	}
	return c
}

// newOwnUserCommand completes a command that logs in as a user, named by its argument or by
// --username, with the current password. It changes this user.
func newOwnUserCommand(c *cobra.Command, out *output, run func(c *cobra.Command, api *client.Client, username, password string) error) *cobra.Command {
	var to connection
	to.addFlags(c.Flags())
	out.addFlags(c.Flags())
	c.RunE = func(c *cobra.Command, args []string) error {
		username, password, err := to.userAndPassword(c, args)
		if err != nil {
			return err
		}
		api, err := to.openAs(username, password)
		if err != nil {
			return err
		}
		defer api.Close()
		return run(c, api, username, password)
	}
	return c
}

// collect returns all items of a list that comes in pages. The result is never nil, so JSON shows
// an empty list instead of null.
func collect[T any](items iter.Seq2[T, error]) ([]T, error) {
	all := []T{}
	for item, err := range items {
		if err != nil {
			return nil, err
		}
		all = append(all, item)
	}
	return all, nil
}
