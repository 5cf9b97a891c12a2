// Tells the errors of a user's mock of a node from those of a gateway.

/** The statuses and codes of docs/errors.md. */
const ownErrors = [
  /^400 (invalid|invalid_json|invalid_step|message_too_long|body_unreadable)$/,
  /^401 (unauthenticated|token_expired|invalid_credentials|user_changed|refresh_invalid)$/,
  /^401 refresh_reused$/,
  /^403 (forbidden|registration_closed|foreign_page|https_required|certificate_required)$/,
  /^404 (not_found|receipt_superseded)$/,
  /^404 (queue|message|user|task|issuer|quota|schedule|set|api_key|join_token|member)_not_found$/,
  /^405 method_not_allowed$/,
  /^409 ((queue|message|set|schedule|task|user)_\w+|idempotency_key_reused|key_taken)$/,
  /^409 (job_waits|job_not_dead|has_parent|out_of_order|session_expired|last_admin|limit_reached|stop_too_late|wrong_state)$/,
  /^409 (upgrade_unfinished|majority_at_risk)$/,
  /^409 (job_stopped|compensations_held|no_test_clock|advance_timeout)$/,
  /^413 body_too_large$/,
  /^415 unsupported_encoding$/,
  /^426 websocket_required$/,
  /^429 (queue_full|busy|too_many_attempts)$/,
  /^500 internal$/,
  /^503 (issuer_unavailable|move|no_leader|overloaded|timeout)$/,
  /^507 disk_low$/,
];

/** The codes that no gateway uses for its own errors. */
const unmistakableCode = /^((queue|message|receipt|set|schedule)_|no_leader$|disk_low$|upgrade_unfinished$)/;

const ownFields = ["code", "detail", "right", "request_id", "outcome"];

/**
 * An error of a mock has one of our codes with the right status, and no field that a node does not write.
 * A gateway can also say "forbidden" or "not_found", and that must neither end a worker nor prevent
 * a failover. So with a real node or several addresses (mayBeGateway), only the unmistakable codes count.
 */
export function isOfMock(status: number, body: { code?: string }, mayBeGateway: boolean): boolean {
  if (mayBeGateway && !unmistakableCode.test(String(body.code))) return false;
  const isOwn = ownErrors.some((pattern) => pattern.test(`${status} ${body.code}`));
  return isOwn && Object.keys(body).every((field) => ownFields.includes(field));
}
