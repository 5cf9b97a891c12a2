package errcode

// These keep a job from being delivered, however many workers ask. The API shows the same names.
const (
	BlockedByClusterPause = "cluster_paused"
	BlockedByKey          = "key"
	BlockedByWait         = "wait" // for a time, a signal or children
	BlockedByBackoff      = "retry_delay"
	BlockedByIsolation    = "isolation" // a busy worker has put off a job that must run alone
	BlockedByDelay        = "delay"
	BlockedByQueuePause   = "queue_paused"
	BlockedByJobPause     = "paused_by_job"
	BlockedByGroupPause   = "group_paused"
	BlockedByFIFO         = "fifo"
	BlockedByQuota        = "quota"
	BlockedByGroupLeases  = "max_leased_per_group"
	BlockedByGroupRate    = "group_rate"
	BlockedByLeases       = "max_leased"
	BlockedByRate         = "rate"
	BlockedByFullTarget   = "full_target" // a member of a limiter has sent to a queue without room
	BlockedByLimiter      = "limiter"     // WaitReason.limit has one of the other names
	BlockedByTurn         = "turn"        // only as such a limit: other members come first

	// BlockedByMemberPause appears only in the list of a limiter's members.
	BlockedByMemberPause = "member_paused"
)
