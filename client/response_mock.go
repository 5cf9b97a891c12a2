package client

import (
	"fmt"
	"regexp"
	"strings"

	"github.com/go-json-experiment/json"
)

// ownError matches the statuses and codes of docs/errors.md.
var ownError = regexp.MustCompile("^(" + strings.Join([]string{
	`400 (invalid|invalid_json|invalid_step|message_too_long|body_unreadable)`,
	`401 (unauthenticated|token_expired|invalid_credentials|user_changed|refresh_invalid)`,
	`401 refresh_reused`,
	`403 (forbidden|registration_closed|foreign_page|https_required|certificate_required)`,
	`404 (not_found|receipt_superseded)`,
	`404 (queue|message|user|task|issuer|quota|schedule|set|api_key|join_token|member)_not_found`,
	`405 method_not_allowed`,
	`409 ((queue|message|set|schedule|task|user)_\w+|idempotency_key_reused|key_taken)`,
	`409 (job_waits|job_not_dead|has_parent|out_of_order|session_expired|last_admin|limit_reached|stop_too_late|wrong_state)`,
	`409 (upgrade_unfinished|majority_at_risk)`,
	`409 (job_stopped|compensations_held|no_test_clock|advance_timeout)`,
	`413 body_too_large`,
	`415 unsupported_encoding`,
	`426 websocket_required`,
	`429 (queue_full|busy|too_many_attempts)`,
	`500 internal`,
	`503 (issuer_unavailable|move|no_leader|overloaded|timeout)`,
	`507 disk_low`,
}, "|") + ")$")

// unmistakableCode matches the codes that no gateway uses for its own errors.
var unmistakableCode = regexp.MustCompile(`^((queue|message|receipt|set|schedule)_|no_leader$|disk_low$|upgrade_unfinished$)`)

// isOfMock reports whether an error without an outcome or request ID comes from a user's mock of a
// node: it has one of our codes with the right status, and no field that a node does not write.
//
// A gateway can also say "forbidden", and that must neither end a worker nor prevent a failover. So
// with a real node or several addresses, only the unmistakable codes count. "not_found" never does,
// because a worker that starts before the route of its gateway must wait.
func (c *Client) isOfMock(status int, body []byte) bool {
	var b errorBody
	if json.Unmarshal(body, &b, json.RejectUnknownMembers(true)) != nil {
		return false
	}
	isOwn := ownError.MatchString(fmt.Sprint(status, " ", b.Code))
	mayBeGateway := c.knowsRealNode.Load() || len(c.bases) > 1 || b.Code == "not_found"
	return isOwn && (!mayBeGateway || unmistakableCode.MatchString(b.Code))
}

// talksToMock reports whether all responses of the API so far have come from a mock.
func (c *Client) talksToMock() bool { return c.knowsNode.Load() && !c.knowsRealNode.Load() }
