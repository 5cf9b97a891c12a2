package apierror

import "github.com/fastqueue/fastqueue/fsm"

// quotaEffects begin the text for a quota that is not that of the request's own queue.
var quotaEffects = map[string]string{
	fsm.CodeTargetFull:     "The message was not moved, because the queue {name} has no room. ",
	fsm.CodeSubscriberFull: "The subscriber {name} has no room, so no subscriber got the message. ",
	fsm.CodeRollbackFull:   "The step or call cannot begin, because the queue {name} has no room for its compensation. ",
	CodeChildrenBlocked:    "No child was sent, because the queue {name} has no room. ",
}

// quotaText replaces the text about max_length if a quota is the reason for queue_full.
func quotaText(e *fsm.Error) string {
	if e.Limit == 0 {
		return `An admin has marked the quota "{quota}" as full, so its queues reject sends. ` +
			"Retry later, or ask an admin."
	}
	return quotaEffects[e.Code] + `The quota "{quota}" has {count} bytes of unfinished jobs, ` +
		"and its max_bytes is {limit}. Finish or delete jobs, or ask an admin to raise the quota."
}
