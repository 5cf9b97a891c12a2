package errcode

// Codes of warnings. As for errors, httpd has the sentences.
const (
	WarnUnreadSignals = "unread_signals"
	WarnPostponed     = "children_postponed"
	WarnOldPayload    = "child_keeps_payload"
	WarnFailureStays  = "failure_stays"

	WarnJobStopped          = JobStopped
	WarnCompensationsHeld   = CompensationsHeld
	WarnCompensationChanged = "compensation_changed"
	WarnStopAfterCommit     = "stop_after_commit"
	WarnAlreadyStopped      = "already_stopped"
	WarnStopIgnored         = "stop_ignored"
	WarnKeyHasTwoJobs       = "key_has_two_jobs"
	WarnSendsDropped        = "sends_dropped"
	WarnNewerJobHasKey      = "newer_job_has_key"
	WarnStepsHidden         = "steps_hidden"

	WarnPauseShortened = "pause_shortened"
	WarnLongPause      = "long_pause"

	WarnCompensationSpared  = "compensation_spared"
	WarnKeyTaken            = KeyTaken
	WarnCompensationInDoubt = "job_committed"
	WarnRerunTooLate        = "rerun_too_late"

	WarnLimiterNeedsGroup = "limiter_needs_group"
)
