package client_test

import (
	"context"
	"errors"
	"log"
	"net/netip"
	"os"
	"sync"
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/auth"
	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/cluster"
	"github.com/fastqueue/fastqueue/cluster/transport"
	"github.com/fastqueue/fastqueue/httpd"
)

const exampleAdmin, examplePassword = "admin", "the password of the examples"

var stopExampleNode = func() {}

func TestMain(m *testing.M) {
	defer func() { stopExampleNode() }()
	m.Run()
}

// exampleNode returns the URL and an API key of the node that all examples share. Each one has its own queue.
var exampleNode = sync.OnceValues(func() (url, apiKey string) {
	url, stopExampleNode = startNode()
	admin := checked(client.New(client.Config{URLs: []string{url}, Username: exampleAdmin, Password: examplePassword}))
	defer admin.Close()
	return url, checked(admin.CreateAPIKey(context.Background(), "examples", []string{"manage *"}, 0)).Key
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

// startNode runs a real node in this process, with the empty queue "orders". It returns the URL of the node and the
// function that removes it.
func startNode() (url string, stop func()) {
	const admin, password, anyPort = exampleAdmin, examplePassword, "127.0.0.1:0"
	ctx := context.Background()
	dir := checked(os.MkdirTemp("", "fastqueue-example-"))
	node := cluster.New(cluster.Config{
		DataDir: dir, NodeName: "n1", LogStore: "wal", ClusterAddr: anyPort, AdvertiseCluster: anyPort, // no other node connects
		DiskReserve: cluster.DiskReserve{Bytes: 1 << 20},
		Exit:        func(_ int, reason string) { log.Fatal(reason) },
		Restart:     func(reason string) { log.Fatal(reason) },
	})
	server := httpd.New(httpd.Config{Addr: anyPort, Auth: auth.New(auth.Config{}, node)}, node)
	check(server.Open())
	checked(node.Open())
	hash := checked(auth.NewHasher().Hash(ctx, netip.Addr{}, password))
	check(node.Bootstrap(cluster.BootstrapOptions{JoinToken: transport.NewJoinToken(), AdminName: admin, AdminPasswordHash: hash}))
	check(node.WaitVoter(ctx))

	url = "http://" + server.Addr().String()
	c := checked(client.New(client.Config{URLs: []string{url}, Username: admin, Password: password}))
	defer c.Close()
	checked(c.CreateQueue(ctx, "orders", client.QueueSettings{}))
	return url, func() { check(errors.Join(server.Close(ctx), node.Close(), os.RemoveAll(dir))) }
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
