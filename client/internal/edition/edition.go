// Package edition names the rules that an edition selects. Edition 1 has those of version 0.6, on
// which programs rely. All other code asks for a rule by its name.
package edition

import "fmt"

// Edition is that of a program or a queue. 0 means that none is given, and has the rules of 1.
type Edition int

// Check returns an error unless this library knows the edition.
func (e Edition) Check() error {
	if e < 0 || e > 2 {
		return fmt.Errorf("the Edition is %d: use 1 or 2", e)
	}
	return nil
}

// Number returns the edition from 1 on.
func (e Edition) Number() int { return max(int(e), 1) }

// IsDefault reports whether every cluster follows these rules without the queue setting.
func (e Edition) IsDefault() bool { return e < 2 }

// ImpliesWorkflow reports whether a queue acts as if it had the setting workflow.
func (e Edition) ImpliesWorkflow() bool { return e >= 2 }

// HoldsTechnicalFailures reports whether only a decision or a deadline rolls a job back.
func (e Edition) HoldsTechnicalFailures() bool { return e >= 2 }

// InformsCompensations reports whether a compensation gets the values of its step and the reason.
func (e Edition) InformsCompensations() bool { return e >= 2 }

// HoldsChangedCode reports whether nothing new begins before a replay has reached the newest entry.
func (e Edition) HoldsChangedCode() bool { return e >= 2 }

// AdaptsBatches reports whether the size of batches follows their outcomes.
func (e Edition) AdaptsBatches() bool { return e >= 2 }

// SavesUnencodableSteps reports whether a step is done although JSON rejects its untyped value.
func (e Edition) SavesUnencodableSteps() bool { return e >= 2 }

// RejectsMisspelledFields reports whether a payload that spells a field differently is unreadable.
func (e Edition) RejectsMisspelledFields() bool { return e >= 2 }

// FailsSwallowedRetries reports whether an attempt fails if middleware drops its RetryAfter.
func (e Edition) FailsSwallowedRetries() bool { return e >= 2 }
