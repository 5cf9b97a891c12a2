package app_test

import (
	"context"
	"fmt"
	"log"
	"os"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/client/app"
	"github.com/fastqueue/fastqueue/client/clienttest"
)

type (
	doc     struct{ ID, Customer string }
	mail    struct{ To string }
	options = app.Options[doc]
	topics  = []*app.Topic[doc]
)

func docID(d doc) string    { return d.ID }
func customer(d doc) string { return d.Customer }

func echo[T any](_ context.Context, _ client.Delivery, in T) (T, error) { return in, nil }

// scene has a node that its tests share, each with an App of another name.
type scene struct {
	*testing.T
	*clienttest.Node
	ctx context.Context
}

func (s scene) app(name string, defaults ...app.Defaults) *app.App {
	a := app.New(name, defaults...)
	s.Bind(s, a)
	return a
}

func (s scene) connect(a *app.App, url, key string) {
	c := must(client.New(client.Config{URLs: []string{url}, APIKey: key}))
	s.Cleanup(c.Close)
	a.Use(c)
}

func (s scene) restrict(a *app.App, can ...string) {
	s.connect(a, s.URL, s.NewAPIKey(s, can...))
}

func (s scene) drain(a *app.App, only ...string) error {
	return a.Work(s.ctx, app.WorkOptions{UntilEmpty: true, Only: only})
}

func (s scene) queue(name string) client.QueueDetails { return must(s.Client.Queue(s.ctx, name)) }

func (s scene) until(what string, isTrue func() bool) {
	s.Helper()
	for ; !isTrue(); time.Sleep(5 * time.Millisecond) {
		if s.ctx.Err() != nil {
			s.Fatalf("timed out waiting until %s", what)
		}
	}
}

type logBuffer struct {
	mu   sync.Mutex
	text strings.Builder
}

func (b *logBuffer) Write(p []byte) (int, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.text.Write(p)
}

func (b *logBuffer) String() string {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.text.String()
}

func captureLog(t testing.TB) *logBuffer {
	b := new(logBuffer)
	log.SetOutput(b)
	t.Cleanup(func() { log.SetOutput(os.Stderr) })
	return b
}

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func errorOf[T any](_ T, err error) error { return err }

func equal[T comparable](t testing.TB, got, want T) {
	t.Helper()
	if got != want {
		t.Errorf("got %v, want %v", got, want)
	}
}

func says(t testing.TB, got any, parts ...string) {
	t.Helper()
	for _, part := range parts {
		if !strings.Contains(fmt.Sprint(got), part) {
			t.Errorf("%q is missing in: %v", part, got)
		}
	}
}
