// Package retired checks the options edition and workflow. Programs and files may name them, but
// every queue and worker has the rules of edition 2, which include those of workflow. It also checks FASTQUEUE_SILENCE.
package retired

import (
	"errors"
	"fmt"
	"strings"
)

// Edition is the only edition.
const Edition = 2

const remedy = `remove the option, and see "Upgrade from 0.7" in docs/upgrading.md`

// IsSetting reports whether a setting of a queue is one of the two options.
func IsSetting(name string) bool { return name == "edition" || name == "workflow" }

// CheckEdition accepts edition 2, and 0 for an option that is not given.
func CheckEdition(edition int64) error {
	switch edition {
	case 0, Edition:
		return nil
	case 1:
		return errors.New("edition 1 no longer exists: " + remedy)
	}
	return fmt.Errorf("there is no edition %d: %s", edition, remedy)
}

// CheckWorkflow accepts only true.
func CheckWorkflow(workflow bool) error {
	if !workflow {
		return errors.New("workflow can no longer be false: " + remedy)
	}
	return nil
}

// CheckSilence rejects a value of FASTQUEUE_SILENCE that lets middleware drop a RetryAfter, because
// such a program would otherwise fail its jobs in production.
func CheckSilence(codes string) error {
	if strings.Contains(codes, "swallowed_retry") {
		return errors.New("FASTQUEUE_SILENCE can no longer allow swallowed_retry: let the middleware return the RetryAfter, " +
			"or catch it in the handler, and remove the variable")
	}
	return nil
}
