package cli

import (
	"fmt"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// The hidden flags that variables and the configuration file can set.
const (
	OfFlag          = "of"
	ConnectionsFlag = "connections"
)

// IsDeprecatedSetting reports whether variables and the configuration file can set a hidden flag.
func IsDeprecatedSetting(name string) bool { return name == OfFlag || name == ConnectionsFlag }

// Prevails reports whether a deprecated flag decides instead of the one that has replaced it. The command
// line takes precedence over settings, and among settings the newer name.
func Prevails(old, current *pflag.Flag) (bool, error) {
	if IsTyped(old) && IsTyped(current) {
		return false, Usage(fmt.Errorf("--%s is the old name of --%s: give only one of them", old.Name, current.Name))
	}
	return IsTyped(old) || old.Changed && !current.Changed, nil
}

// RunFirst makes a command run a step before its own work.
func RunFirst(c *cobra.Command, step func(c *cobra.Command, args []string) error) {
	work := c.RunE
	c.RunE = func(c *cobra.Command, args []string) error {
		if err := step(c, args); err != nil {
			return err
		}
		return work(c, args)
	}
}

// HasPasswordOf reports whether the only credential of a command is a password that can be a user's own.
func (c *Connection) HasPasswordOf(username string) bool {
	if key, _, _ := c.apiKey(); key != "" {
		return false
	}
	password, _, _ := c.password() // the command reports these errors when it uses the secrets
	return c.Username == username && password != "" || c.Username == "" && c.PasswordFile != ""
}
