package cli

import (
	"errors"
	"maps"
	"net/http"
	"regexp"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/internal/since"
)

// unknownToOlderNodes finds the errors with which older nodes reject the new options of a message or a filter, and waiting.
var unknownToOlderNodes = regexp.MustCompile(
	`\b(` + strings.Join(slices.Sorted(maps.Keys(since.Message)), "|") + `|WaitTimeSeconds|Ended|SentAfter|WaitName|SinceBefore|SinceAfter) is not a field of this request`)

// FinishedStates are the values of --state that select finished jobs.
var FinishedStates = []string{string(client.Done), string(client.Cancelled), string(client.Expired), string(client.Finished)}

// WithUpgradeHint explains the error of a node that is too old for a flag or a command. Such a node calls the request invalid.
func WithUpgradeHint(c *cobra.Command, err error) error {
	failed, _ := errors.AsType[*client.Error](err)
	if failed == nil || !isTooOld(c, failed) {
		return err
	}
	code := ExitConflict // as for the error upgrade_unfinished of newer nodes
	if ExitCode(err) == ExitPartly {
		code = ExitPartly
	}
	const advice = `the cluster needs an upgrade, because its nodes are too old for this request. Install this version on all nodes; ` +
		`"fastqueue cluster status" shows their versions`
	return WithExitCode(Explained(err, strings.Replace(err.Error(), failed.Error(), advice, 1)), code)
}

func isTooOld(c *cobra.Command, e *client.Error) bool {
	state := c.Flags().Lookup("state")
	switch {
	case e.Status == http.StatusNotFound:
		return e.Code == "not_found" && c.HasParent() && c.Parent().Name() == "set"
	case e.Code != client.CodeInvalid:
		return false
	case state != nil && slices.Contains(FinishedStates, state.Value.String()) && strings.HasPrefix(e.Detail, "Filter.State must be"):
		return true
	}
	return unknownToOlderNodes.MatchString(e.Detail)
}
