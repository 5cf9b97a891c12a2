package cli

import (
	"fmt"
	"maps"
	"slices"
	"strings"
)

const (
	VariablePrefix = "FASTQUEUE_"
	ConfigVariable = VariablePrefix + "CONFIG"
	// LoginDirVariable names the directory for logins, instead of the user's configuration directory.
	LoginDirVariable = VariablePrefix + "LOGIN_DIR"
)

// The variables that hold secrets.
const (
	JoinTokenVariable     = VariablePrefix + "JOIN_TOKEN"
	AdminVariable         = VariablePrefix + "ADMIN_PASSWORD"
	PasswordVariable      = VariablePrefix + "PASSWORD"
	NewPasswordVariable   = VariablePrefix + "NEW_PASSWORD"
	APIKeyVariable        = VariablePrefix + "API_KEY"
	TokenVariable         = VariablePrefix + "TOKEN"
	WebhookSecretVariable = VariablePrefix + "WEBHOOK_SECRET"
)

// VariableName returns the environment variable of a flag.
func VariableName(flag string) string {
	return VariablePrefix + strings.ToUpper(strings.ReplaceAll(flag, "-", "_"))
}

// flagOf returns the flag of an environment variable.
func flagOf(variable string) string {
	return strings.ToLower(strings.ReplaceAll(strings.TrimPrefix(variable, VariablePrefix), "_", "-"))
}

// SecretVariable is a variable without a flag, because flags are visible in the process list.
type SecretVariable struct{ Variable, Meaning string }

// Secrets returns these variables as help and the manual show them.
func Secrets() []SecretVariable {
	return []SecretVariable{
		{JoinTokenVariable, "serve, join, restore, dev: join token of the cluster; a new cluster creates this token"},
		{AdminVariable, "serve, dev: first password of the user admin; commands beside that node, and bench: its password, if there are no other credentials"},
		{PasswordVariable, "password of --username"},
		{NewPasswordVariable, "password that a command sets"},
		{APIKeyVariable, "API key, instead of a user and password"},
		{TokenVariable, "access token, instead of a user and password"},
		{WebhookSecretVariable, "receive --post: secret that signs the requests, or two with a space between them"},
	}
}

// SecretVariables returns the names of Secrets.
func SecretVariables() (names []string) {
	for _, s := range Secrets() {
		names = append(names, s.Variable)
	}
	return names
}

// UnknownVariables warns of variables that have no effect: misspelled ones, and those of flags that
// only the command line sets. They are no errors, because Kubernetes sets variables such as
// FASTQUEUE_SERVICE_HOST for a service with the name fastqueue.
func UnknownVariables(environment []string, settings map[string]bool) []string {
	known := append(SecretVariables(), ConfigVariable, LoginDirVariable)
	known = append(known, VariablePrefix+"RELEASE") // the libraries read it
	for name := range maps.Keys(settings) {
		known = append(known, VariableName(name))
	}
	slices.Sort(known)
	var warnings []string
	for _, entry := range environment {
		name, _, _ := strings.Cut(entry, "=")
		if !strings.HasPrefix(name, VariablePrefix) || slices.Contains(known, name) {
			continue
		}
		if flag := flagOf(name); IsFlagOnly(flag) {
			warnings = append(warnings, fmt.Sprintf("the variable %s has no effect: --%s works only on the command line", name, flag))
			continue
		}
		if best, slips := nearest(name, known); slips <= maxSlips {
			warnings = append(warnings, fmt.Sprintf("the variable %s is not known and has no effect (did you mean %s?)", name, best))
		}
	}
	slices.Sort(warnings)
	return warnings
}

// isServicePort reports whether Kubernetes has set FASTQUEUE_PORT for a service named fastqueue.
// Its value is a URL.
func isServicePort(variable, value string) bool {
	return variable == VariablePrefix+"PORT" && strings.Contains(value, "://")
}
