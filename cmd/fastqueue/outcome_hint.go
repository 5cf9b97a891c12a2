package main

import (
	"errors"
	"fmt"

	"github.com/fastqueue/fastqueue/client"
)

// withOutcomeHint says that a failed request may have taken effect. The text of a node only describes the last attempt.
func withOutcomeHint(err error) error {
	if e, ok := errors.AsType[*client.Error](err); ok && e.Outcome == client.Unknown {
		return fmt.Errorf("%w. The request may have taken effect, so check that before you repeat it", err)
	}
	return err
}
