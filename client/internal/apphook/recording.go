package apphook

// Action is a write other than a send. clienttest.Action has the same fields, and explains them.
type Action struct {
	Queue, Key, ID string
	Kind           string
	Name, Value    string
	Reason         string
	BeforeCommit   bool
	Cron, TimeZone string
}

// Recorder takes the writes of an App in place of a node and an outbox.
type Recorder interface {
	// AddSend records a client.Message, and returns an ID for it.
	AddSend(queue string, message any) string
	AddAction(Action)
}

// Record gives an *app.App a Recorder in place of its client. Package app sets it.
var Record func(app any, r Recorder) (undo func())

// ReadPayload reads a client.Message of an App into a pointer to its payload. Package app sets it.
var ReadPayload func(message, payload any) error
