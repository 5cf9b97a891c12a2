// Package app declares each job type once, with its payload, result, settings and handler.
// A wrong declaration panics when the program starts. The guide is docs/go.md.
package app

import (
	"cmp"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/client/internal/apphook"
)

// App is a set of job types, topics and limiters. Once they are declared, it is safe for concurrent use.
type App struct {
	name     string
	defaults Defaults
	logger   *slog.Logger // nil: the default logger
	queues   []*queue     // in the order of declaration
	link     atomic.Pointer[link]
	workers  atomic.Int32 // that run without Only
}

type link struct {
	client    func() (*client.Client, error)
	ready     sync.Map // for each *queue that can take sends, the number of declarations at that time
	preparing sync.Map // for each *queue that a send prepares, a channel that closes afterwards
	warned    sync.Map // the node's notes

	recorder apphook.Recorder // nil unless a test records the App
}

// New returns an App whose queues begin with its name and a dot. It makes no request.
func New(name string, defaults ...Defaults) *App {
	a := &App{name: name, defaults: optional(defaults)}
	require(validName.MatchString(name), name, nameRule)
	readOptions(name, "default", &a.defaults, Defaults{})
	a.logger, a.defaults.Logger = a.defaults.Logger, nil // job types do not inherit it
	a.link.Store(&link{client: sync.OnceValues(a.connect)})
	return a
}

// Use replaces the App's client, which by default comes from client.ConfigFromEnv.
func (a *App) Use(c *client.Client) (undo func()) {
	before := a.link.Swap(&link{client: func() (*client.Client, error) { return c, nil }})
	return func() { a.link.Store(before) }
}

// Client returns the App's client. Under "go test", it fails unless the App was given one.
func (a *App) Client() (*client.Client, error) { return a.link.Load().client() }

func (a *App) log() *slog.Logger { return cmp.Or(a.logger, slog.Default()) }

func (a *App) connect() (*client.Client, error) {
	if testing.Testing() {
		return nil, errors.New("an App has no node in a test: call clienttest.Start(t).Bind or App.Use")
	}
	config, err := client.ConfigFromEnv()
	if err != nil {
		return nil, err
	}
	config.Logger = a.logger
	return client.New(config)
}

func require(ok bool, name, format string, values ...any) {
	if !ok {
		panic(fmt.Sprintf("fastqueue: %q: %s", name, fmt.Sprintf(format, values...)))
	}
}

func optional[T any](options []T) (zero T) {
	require(len(options) < 2, "options", "put them all into one struct")
	if len(options) == 0 {
		return zero
	}
	return options[0]
}

func hasCode(err error, code string) bool {
	e, ok := errors.AsType[*client.Error](err)
	return ok && e.Code == code
}

func isOutage(err error) bool {
	e, ok := errors.AsType[*client.Error](err)
	return ok && e.Unavailable()
}
