package client_test

import (
	"context"
	"io/fs"
	"log"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/client/admin"
	"github.com/fastqueue/fastqueue/client/clienttest"
)

const exampleAdmin, examplePassword = "admin", "the password of the examples"

var stopExampleNode = func() {}

func TestMain(m *testing.M) {
	defer func() { stopExampleNode() }()
	m.Run()
}

// exampleNode returns the URL and an API key of the node that all examples share. Each one has its own queue.
// A test gives its queues random names, because -count repeats tests on the same node.
var exampleNode = sync.OnceValues(func() (url, apiKey string) {
	url, stopExampleNode = startNode()
	asAdmin := checked(client.New(client.Config{URLs: []string{url}, Username: exampleAdmin, Password: examplePassword}))
	defer asAdmin.Close()
	return url, checked(admin.New(asAdmin).CreateAPIKey(context.Background(), "examples", []string{"manage *"}, 0)).Key
})

// connect creates a queue on the node of the examples. done ends the context, and closes the client.
func connect(queue string, s client.QueueSettings) (ctx context.Context, c *client.Client, done func()) {
	url, apiKey := exampleNode()
	c = checked(client.New(client.Config{URLs: []string{url}, APIKey: apiKey, RetryTimeout: 10 * time.Second}))
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	checked(c.CreateQueue(ctx, queue, s))
	return ctx, c, func() {
		cancel()
		c.Close()
	}
}

// startNode runs a real node with the empty queue "orders". It returns the URL of the node and the
// function that removes it. The node is another process: if these tests imported the server,
// "go mod tidy" would download the server's modules for every user of the client.
func startNode() (url string, stop func()) {
	useServerOfWorkingTree()
	ctx, owner := context.Background(), new(nodeOwner)
	node := clienttest.Start(owner)
	secret := string(checked(os.ReadFile(filepath.Join(owner.dir, "data", "local-secret"))))
	check(admin.New(node.Client).ResetPasswordLocally(ctx, strings.TrimSpace(secret), exampleAdmin, examplePassword))
	checked(node.Client.CreateQueue(ctx, "orders", client.QueueSettings{}))
	return node.URL, owner.stop
}

// useServerOfWorkingTree hides an installed fastqueue, which clienttest would prefer to a build.
// It also lists the server's sources, so that "go test" discards its cached result when they change.
var useServerOfWorkingTree = sync.OnceFunc(func() {
	has := func(dir, program string) bool {
		_, err := os.Stat(filepath.Join(dir, program))
		return err == nil
	}
	dirs := slices.DeleteFunc(filepath.SplitList(os.Getenv("PATH")), func(dir string) bool {
		return has(dir, "fastqueue") && !has(dir, "go") && !has(dir, "cp") // the build runs these two
	})
	check(os.Setenv("PATH", strings.Join(dirs, string(os.PathListSeparator))))
	for _, path := range []string{"auth", "cluster", "cmd", "fsm", "httpd", "internal", "go.sum"} {
		check(filepath.WalkDir("../"+path, func(_ string, _ fs.DirEntry, err error) error { return err }))
	}
})

// nodeOwner has the methods of testing.TB that clienttest.Start calls, because examples have no TB.
type nodeOwner struct {
	testing.TB
	dir      string // the last result of TempDir
	cleanups []func()
}

func (*nodeOwner) Helper()                  {}
func (*nodeOwner) Failed() bool             { return false }
func (*nodeOwner) Context() context.Context { return context.Background() }
func (o *nodeOwner) Cleanup(f func())       { o.cleanups = append(o.cleanups, f) }

func (o *nodeOwner) Fatalf(format string, args ...any) {
	o.stop()
	log.Fatalf(format, args...)
}

func (o *nodeOwner) TempDir() string {
	dir := checked(os.MkdirTemp("", "fastqueue-example-"))
	o.Cleanup(func() { check(os.RemoveAll(dir)) })
	o.dir = dir
	return dir
}

func (o *nodeOwner) stop() {
	for _, cleanup := range slices.Backward(o.cleanups) {
		cleanup()
	}
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func checked[T any](value T, err error) T {
	check(err)
	return value
}
