package client

import (
	"fmt"
	"strings"
	"time"

	"github.com/fastqueue/fastqueue/client/internal/apphook"
)

// kindClaim is the suspension of a job that has no key, although its job type declares one.
const kindClaim StepKind = "claim"

func init() { apphook.Claim = claimKey }

// claimKey implements apphook.Claim. Jobs of schedules, tests and replays have no sender, and need no claim.
func claimKey(delivery any, key func() string, ifExists string, debounce time.Duration) error {
	d := delivery.(Delivery)
	if d.output == nil || d.SystemAttributes["SenderId"] == "" || d.SystemAttributes["Claimed"] != "" {
		return nil
	}
	j, ok := d.output.host.(*job)
	if !ok || j.level < stepsLevel {
		return nil
	}
	name, err := newEntry("MessageDeduplicationId", strings.ToValidUTF8(key(), "\uFFFD"))
	if err != nil {
		return err
	}
	claim, seconds := newSuspension(kindClaim, "its key"), int64((debounce+time.Second-1)/time.Second)
	claim.body = fmt.Sprintf(`,"Claim":{%s,"IfExists":%q},"DelaySeconds":%d`, name, ifExists, seconds)
	j.claim.Store(claim)
	return &runEnded{wait: claim}
}
