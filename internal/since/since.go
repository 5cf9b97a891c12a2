// Package since lists the fields that older nodes ignore, each with the level from which a cluster knows it. Nodes ignore
// them as well until the level has risen. The Go client and the commands report that the cluster is too old.
package since

// Fields are levels by the names in the API.
type Fields map[string]uint32

var (
	// Setting has the settings of a queue.
	Setting = Fields{
		"keep_finished": 2, "max_finished": 2,
		"max_per_period": 3, "max_per_period_per_group": 3, "rate_period": 3, "fresh_attempts": 3,
		"topic": 3, "topics": 3, "delete_when_idle": 3, "remove_subscribers": 3,
		"nonblocking_topics": 4,
	}
	// Message has the options of a message.
	Message = Fields{"KeepSeconds": 2, "Set": 2, "IfExists": 3}
	// Delete has the fields of DeleteMessage.
	Delete = Fields{"Result": 2, "Ended": 3, "Overflow": 3, "UnreadSignals": 3}
	// Receive has the fields of ReceiveMessage.
	Receive = Fields{"History": 3}
)
