package load

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strconv"
	"strings"
	"time"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/client/admin"
	"github.com/fastqueue/fastqueue/systemtest/torture/history"
	"github.com/fastqueue/fastqueue/systemtest/torture/nodes"
)

const (
	registerNames = 3                      // queues and the same number of users
	registerPause = 100 * time.Millisecond // limits the number of operations, because the time to check them grows quickly
)

// operate sends one request about a queue or a user to one node.
func (w *worker) operate(ctx context.Context) {
	nodes.Pause(ctx, registerPause)
	name := fmt.Sprintf("register-%d", w.random.IntN(registerNames))
	verb := []history.Action{history.Create, history.Update, history.Remove, history.Read, history.Read}[w.random.IntN(5)]
	api := w.oneNode[w.random.IntN(len(w.oneNode))]
	o := &history.Operation{Worker: w.number, Action: verb}
	var do func(context.Context) error
	if w.random.IntN(2) == 0 {
		o.Name = "queue " + name
		do = w.onQueue(api, name, o)
	} else {
		o.Name = "user " + name
		do = w.onUser(api, name, o)
	}
	var err error
	o.Span, err = w.request(ctx, do)
	o.Outcome, _ = w.outcomeOf(o.Name+" "+string(verb), err, expected{client.CodeUserChanged: true}) // two workers may delete a user at the same time
	w.history.AddOperation(o)
}

// onQueue prepares an operation on a queue. Its value is the maximum length.
func (w *worker) onQueue(api *client.Client, name string, o *history.Operation) func(context.Context) error {
	limit := 1 + w.random.Int64N(1_000)
	value := strconv.FormatInt(limit, 10)
	switch o.Action {
	case history.Create:
		o.Value = value
		return func(ctx context.Context) error {
			_, err := api.CreateQueue(ctx, name, client.QueueSettings{MaxLength: limit})
			o.Found = hasCode(err, client.CodeQueueExists)
			return ignoreIf(o.Found, err)
		}
	case history.Update:
		o.Value = value
		return func(ctx context.Context) error {
			_, err := api.UpdateQueue(ctx, name, client.QueueUpdate{MaxLength: &limit})
			return recordFound(o, err, client.CodeQueueNotFound)
		}
	case history.Remove:
		return func(ctx context.Context) error {
			return recordFound(o, api.DeleteQueue(ctx, name), client.CodeQueueNotFound)
		}
	}
	return func(ctx context.Context) error {
		q, err := api.Queue(ctx, name)
		o.Value = strconv.FormatInt(q.MaxLength, 10)
		return recordFound(o, err, client.CodeQueueNotFound)
	}
}

// onUser prepares an operation on a user. Its value is the list of rights.
func (w *worker) onUser(api *client.Client, name string, o *history.Operation) func(context.Context) error {
	password := w.secret + " of " + name
	switch o.Action {
	case history.Create:
		o.Value = "manage *"
		return func(ctx context.Context) error {
			err := admin.New(api).Register(ctx, name, password, o.Value)
			o.Found = hasCode(err, client.CodeUserExists)
			return ignoreIf(o.Found, err)
		}
	case history.Update:
		o.Value = []string{"manage *", "admin"}[w.random.IntN(2)]
		return func(ctx context.Context) error {
			return recordFound(o, admin.New(api).SetRights(ctx, name, []string{o.Value}), client.CodeUserNotFound)
		}
	case history.Remove:
		return func(ctx context.Context) error {
			return recordFound(o, admin.New(api).DeleteUser(ctx, name, password), client.CodeInvalidCredentials)
		}
	}
	return func(ctx context.Context) error {
		for u, err := range admin.New(api).Users(ctx) {
			if err != nil {
				return err
			}
			if u.Username == name {
				o.Found, o.Value = true, strings.Join(u.Can, ", ")
			}
		}
		return nil
	}
}

// recordFound sets o.Found. The error code absent means that the user or queue did not exist, which
// is a valid response.
func recordFound(o *history.Operation, err error, absent string) error {
	missing := hasCode(err, absent)
	o.Found = err == nil
	return ignoreIf(missing, err)
}

func ignoreIf(expected bool, err error) error {
	if expected {
		return nil
	}
	return err
}

func hasCode(err error, code string) bool {
	e, ok := errors.AsType[*client.Error](err)
	return ok && e.Code == code && e.Status < http.StatusInternalServerError
}
