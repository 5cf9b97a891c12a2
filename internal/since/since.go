// Package since lists the fields that older nodes ignore, each with the level from which a cluster knows it. Nodes ignore
// them as well until the level has risen. The Go client and the commands report that the cluster is too old.
package since

import "maps"

// Fields are levels by the names in the API.
type Fields map[string]uint32

var (
	// Message has the options of a message.
	Message = Fields{"KeepSeconds": 2, "Set": 2, "IfExists": 3}
	// Send has the fields of SendMessage.
	Send = with(with(Message, "Continues", 5), "OverflowOwnQueue", 6)
	// Delete has the fields of DeleteMessage.
	Delete = Fields{"Result": 2, "Ended": 3, "Overflow": 3, "UnreadSignals": 3, "Force": 5, "KeepSignals": 5}
	// Receive has the fields of ReceiveMessage.
	Receive = Fields{"History": 3}
)

func with(fields Fields, name string, level uint32) Fields {
	more := maps.Clone(fields)
	more[name] = level
	return more
}
