package wire

import (
	"crypto/sha256"
	"fmt"
	"slices"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/limits"
	"github.com/fastqueue/fastqueue/httpd/internal/apierror"
	"github.com/fastqueue/fastqueue/httpd/internal/decode"
	"github.com/fastqueue/fastqueue/internal/input"
)

// Claim asks for the deduplication key of a job that was sent without one.
type Claim struct {
	Key      decode.FreeText `json:"MessageDeduplicationId"`
	IfExists string          `json:"IfExists"`
}

// addClaim validates Claim, and adds it to the command. It hashes a key that a send would reject,
// because the job is accepted already and must still run.
func (m *MessageReturn) addClaim(out *fsmpb.MessageReturn, field func(name string) string) error {
	if m.Claim == nil {
		return nil
	}
	key, how := string(m.Claim.Key), slices.Index(IfExistsNames, m.Claim.IfExists)
	switch {
	case m.Handle == "" || m.Wait != nil || out.SizeVT() > (&fsmpb.MessageReturn{DelayS: out.DelayS}).SizeVT():
		return apierror.Invalid(field("Claim"), "be given only with ReceiptHandle, and with no other field than DelaySeconds")
	case how <= 0:
		return apierror.Invalid(field("Claim.IfExists"), "be ignore, replace, update, once or signal")
	case key != "" && !input.IsLabel(key, limits.MaxKeyBytes):
		key = fmt.Sprintf("%x", sha256.Sum256([]byte(key)))
	}
	out.Claim = &fsmpb.Claim{Key: key, IfExists: fsmpb.IfExists(how)}
	return nil
}
