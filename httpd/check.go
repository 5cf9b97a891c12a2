package httpd

import (
	"cmp"
	"errors"
	"time"

	"github.com/fastqueue/fastqueue/fsm"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/httpd/console"
	"github.com/fastqueue/fastqueue/httpd/internal/apierror"
	"github.com/fastqueue/fastqueue/httpd/internal/decode"
	"github.com/fastqueue/fastqueue/httpd/plan"
)

// The functions of this file check the JSON of requests without a node, so that "fastqueue apply" can reject a file before its
// first change. An error is the sentence of the API. If it is about one field, it begins with the name of the field.

// CheckQueue checks the declaration of a queue.
func CheckQueue(q *plan.Queue) error { return sentenceOf(checkDeclared(q)) }

func checkDeclared(q *plan.Queue) error {
	_, err := settingsIn(jsonOf(q.Fields()))
	return cmp.Or(q.Check(), err)
}

func settingsIn(body []byte) (*fsmpb.QueueSettings, error) {
	var in newQueue
	if err := decode.Strict(body, in.object().target()); err != nil {
		return nil, err
	}
	settings, err := in.settings()
	if err != nil {
		return nil, err
	}
	return settings, fsm.CheckSettings(settings, nil)
}

// CheckSchedule checks the JSON that creates a schedule. Unless queue is nil, it is the JSON of the queue that must accept the
// message.
func CheckSchedule(body, queue []byte) error {
	schedule, err := scheduleIn(body, time.Now())
	if err != nil || queue == nil || schedule.Paused {
		return sentenceOf(err)
	}
	settings, err := settingsIn(queue)
	if err != nil {
		return sentenceOf(err)
	}
	return sentenceOf(fsm.CheckSettings(settings, schedule.Message))
}

// CheckUser checks the JSON that creates a user, but not its password.
func CheckUser(body []byte) error {
	var in newUser
	if err := decode.Strict(body, &in); err != nil {
		return sentenceOf(err)
	}
	return sentenceOf(decode.CheckUserName(in.Username))
}

// CheckAPIKey checks the JSON that creates an API key, but not the key itself.
func CheckAPIKey(body []byte) error {
	var in newAPIKey
	if err := decode.Strict(body, &in); err != nil {
		return sentenceOf(err)
	}
	_, err := in.check()
	return sentenceOf(err)
}

// CheckIssuer checks the JSON of a trusted issuer. It can have the field name.
func CheckIssuer(body []byte) error {
	_, err := issuerIn(body, "")
	return sentenceOf(err)
}

// CheckQuotaPrefix checks the prefix of a quota.
func CheckQuotaPrefix(prefix string) error { return sentenceOf(checkQuotaPrefix(prefix)) }

func sentenceOf(err error) error {
	if e, ok := errors.AsType[*fsm.Error](err); ok {
		_, _, text := apierror.Explain(e)
		return errors.New(text)
	}
	return err
}

// QueueWarning returns the warning that the API and the console give for settings that contradict each other, or an empty text.
func QueueWarning(setting func(name string) int64) string { return console.QueueWarning(setting) }
