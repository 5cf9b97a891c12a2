package clienttest

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/client/admin"
)

// adminPassword is shared by the nodes of this process.
var adminPassword = rand.Text()

// serve runs a node until the test ends, and returns it without a Client.
func serve(ctx context.Context, t testing.TB, program string, flags ...string) (*Node, error) {
	for {
		n, err := serveOnce(ctx, t, program, flags...)
		// Another process can take a free port before the node does.
		if err == nil || ctx.Err() != nil || !strings.Contains(err.Error(), "in use") {
			return n, err
		}
	}
}

func serveOnce(ctx context.Context, t testing.TB, program string, flags ...string) (*Node, error) {
	addresses, err := freeAddresses(2)
	if err != nil {
		return nil, err
	}
	dir := t.TempDir()
	config := filepath.Join(dir, "config.yaml") // empty, so that the user's own settings do not apply
	if err := os.WriteFile(config, nil, 0o600); err != nil {
		return nil, err
	}
	running, kill := context.WithCancel(context.Background())
	cmd := exec.CommandContext(running, program, "serve", "--config", config, "--data-dir", filepath.Join(dir, "data"),
		"--http-addr", addresses[0], "--cluster-addr", addresses[1], "--node-name", "test", "--log-level", "warn",
		"--heartbeat", "100ms", "--disk-reserve", "1MiB", "--segment-bytes", "4MiB")
	cmd.Args = append(cmd.Args, flags...)
	cmd.Env = slices.DeleteFunc(os.Environ(), func(v string) bool { return strings.HasPrefix(v, "FASTQUEUE_") })
	cmd.Env = append(cmd.Env, "FASTQUEUE_ADMIN_PASSWORD="+adminPassword,
		"FASTQUEUE_TEST_CLOCK=true")
	var log strings.Builder
	cmd.Stdout, cmd.Stderr = &log, &log
	endWithParent(cmd)

	ctx, exited := context.WithCancelCause(ctx)
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		runtime.LockOSThread() // for endWithParent, the parent is this thread
		defer runtime.UnlockOSThread()
		exited(fmt.Errorf("the node has ended: %v", cmd.Run()))
	}()
	stop := func() string {
		kill()
		<-ended
		return log.String()
	}
	n := &Node{URL: "http://" + addresses[0]}
	if n.APIKey, err = createKey(ctx, n.URL, adminPassword, "manage *"); err != nil {
		return nil, fmt.Errorf("%w\n%s", err, stop())
	}
	t.Cleanup(func() {
		if log := stop(); t.Failed() && log != "" {
			t.Logf("log of the node:\n%s", log)
		}
	})
	return n, nil
}

// createKey returns a new API key as soon as the node is ready.
func createKey(ctx context.Context, url, password string, can ...string) (string, error) {
	asAdmin, err := client.New(client.Config{URLs: []string{url}, Username: "admin", Password: password})
	if err != nil {
		return "", err
	}
	defer asAdmin.Close()
	for {
		key, err := admin.New(asAdmin).CreateAPIKey(ctx, "test-"+rand.Text(), can, 0)
		if err == nil {
			return key.Key, nil
		}
		if e, ok := errors.AsType[*client.Error](err); ok && e.Code == client.CodeInvalid {
			return "", err
		}
		select {
		case <-ctx.Done():
			return "", errors.Join(context.Cause(ctx), err)
		case <-time.After(20 * time.Millisecond):
		}
	}
}

// freeAddresses returns different addresses that are free at the moment.
func freeAddresses(n int) (addresses []string, err error) {
	for range n {
		l, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			return nil, err
		}
		defer l.Close()
		addresses = append(addresses, l.Addr().String())
	}
	return addresses, nil
}
