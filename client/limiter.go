package client

import "time"

// LimiterState is the state of a limiter, as the limiter itself or one of its members shows it.
type LimiterState struct {
	Leased int64 `json:"leased"` // jobs of all members
	Ready  int64 `json:"ready"`  // jobs of all members

	// Limit is the limit that the limiter has reached: queue_paused, paused_by_job, max_leased or
	// rate. A member has it only while its ready jobs wait for that limit, and has turn while
	// other members come first.
	Limit string    `json:"limit,omitzero"`
	Until time.Time `json:"until,omitzero"` // the end of Limit, or zero if it is unknown

	// WaitingGroups counts the groups of a member that wait for the limiter.
	WaitingGroups int64 `json:"waiting_groups,omitzero"`

	// Members are the members that the caller may see, by name. EachQueue does not return them.
	Members []LimiterMember `json:"members,omitempty"`
}

// LimiterMember is a queue that names a limiter in LimitedBy.
type LimiterMember struct {
	Queue  string `json:"queue"`
	Leased int64  `json:"leased"`
	Ready  int64  `json:"ready"`
	Limit  string `json:"limit,omitzero"` // as in its LimiterState, or member_paused or full_target

	WaitingGroups int64 `json:"waiting_groups,omitzero"` // its groups that wait for the limiter
}
