package httpd

import (
	"time"

	"github.com/fastqueue/fastqueue/fsm"
	"github.com/fastqueue/fastqueue/httpd/console"
	"github.com/fastqueue/fastqueue/httpd/internal/api"
	"github.com/fastqueue/fastqueue/httpd/internal/api/access"
	"github.com/fastqueue/fastqueue/httpd/internal/api/queue"
	"github.com/fastqueue/fastqueue/httpd/internal/api/schedule"
	"github.com/fastqueue/fastqueue/httpd/internal/decode"
	"github.com/fastqueue/fastqueue/httpd/plan"
)

// The functions of this file check the JSON of requests without a node, so that "fastqueue apply" can reject a file before its
// first change. An error is the sentence of the API. If it is about one field, it begins with the name of the field.

// CheckQueue checks the declaration of a queue.
func CheckQueue(q *plan.Queue) error { return api.Sentence(queue.CheckDeclared(q)) }

// CheckSchedule checks the JSON that creates a schedule. Unless queueBody is nil, it is the JSON of the queue that must accept the
// message.
func CheckSchedule(body, queueBody []byte) error {
	parsed, err := schedule.Parse(body, time.Now())
	if err != nil || queueBody == nil || parsed.Paused {
		return api.Sentence(err)
	}
	settings, err := queue.ParseSettings(queueBody)
	if err != nil {
		return api.Sentence(err)
	}
	return api.Sentence(fsm.CheckSettings(settings, parsed.Message))
}

// CheckUser checks the JSON that creates a user, but not its password.
func CheckUser(body []byte) error {
	var in access.NewUser
	if err := decode.Strict(body, &in); err != nil {
		return api.Sentence(err)
	}
	return api.Sentence(decode.CheckUserName(in.Username))
}

// CheckAPIKey checks the JSON that creates an API key, but not the key itself.
func CheckAPIKey(body []byte) error {
	var in access.NewAPIKey
	if err := decode.Strict(body, &in); err != nil {
		return api.Sentence(err)
	}
	_, err := in.Check()
	return api.Sentence(err)
}

// CheckIssuer checks the JSON of a trusted issuer. It can have the field name.
func CheckIssuer(body []byte) error {
	_, err := access.ParseIssuer(body, "")
	return api.Sentence(err)
}

// CheckQuotaPrefix checks the prefix of a quota.
func CheckQuotaPrefix(prefix string) error { return api.Sentence(queue.CheckQuotaPrefix(prefix)) }

// QueueWarning returns the warning that the API and the console give for settings that contradict each other, or an empty text.
func QueueWarning(setting func(name string) int64) string { return console.QueueWarning(setting) }
