package nodes

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/client/admin"
)

// Node is one node of a Cluster. Changes to its fields apply at the next start.
type Node struct {
	Name    string
	DataDir string
	HTTP    string   // HOST:PORT of the API
	Peer    string   // HOST:PORT of the cluster port
	Command []string // "serve", or "join" with addresses of other nodes
	Flags   []string // additional flags
	Env     []string // additional environment variables
	Prefix  []string // command that starts the node, for example in another namespace
	LogPath string   // output of all processes of this node

	// Binary replaces the binary of the cluster.
	Binary string
	// Launch replaces exec.Cmd.Start.
	Launch func(*exec.Cmd) error
	// Address is the HOST:PORT that clients use, for example that of a proxy. The default is HTTP.
	Address string

	c         *Cluster
	api       *client.Client // uses only this node
	paused    atomic.Bool
	process   atomic.Pointer[Process]
	processes atomic.Pointer[[]*Process] // including the current one
}

// Start starts the node.
func (n *Node) Start() error {
	args := append(append([]string{}, n.Command...), "--data-dir", n.DataDir, "--http-addr", n.HTTP, "--cluster-addr", n.Peer, "--node-name", n.Name,
		"--registration", "open", "--trusted-proxies", "0.0.0.0/0", "--plain-http") // clients register users and choose their own addresses
	args = append(args, n.Flags...)
	binary := n.Binary
	if binary == "" {
		binary = n.c.Binary
	}
	line := append(append(append([]string{}, n.Prefix...), binary), args...)
	cmd := exec.Command(line[0], line[1:]...)
	home := filepath.Join(n.c.Dir, "home") // hides the developer's configuration file
	cmd.Env = append(os.Environ(), "HOME="+home, "XDG_CONFIG_HOME="+home)
	cmd.Env = append(append(cmd.Env, Environment()...), n.Env...)
	return n.StartCommand(cmd)
}

// StartCommand starts another command as the process of this node.
func (n *Node) StartCommand(cmd *exec.Cmd) error {
	p, err := StartProcess(n.Name, cmd, n.LogPath, n.Launch)
	if err != nil {
		return err
	}
	var lives []*Process
	if before := n.processes.Load(); before != nil {
		lives = *before
	}
	lives = append(lives[:len(lives):len(lives)], p)
	n.processes.Store(&lives)
	n.process.Store(p)
	if n.c.OnExit != nil {
		go func() {
			<-p.done
			n.c.OnExit(p)
		}()
	}
	return nil
}

// Process returns the latest process, or nil before the first start.
func (n *Node) Process() *Process { return n.process.Load() }

// Processes returns all processes so far.
func (n *Node) Processes() []*Process {
	if l := n.processes.Load(); l != nil {
		return *l
	}
	return nil
}

// Running reports whether the process exists. It may be paused.
func (n *Node) Running() bool {
	p := n.Process()
	return p != nil && !p.Exited()
}

// Kill sends SIGKILL and waits for the exit. It does nothing if the node is not running.
func (n *Node) Kill() error {
	if n.Process() == nil {
		return nil
	}
	return n.Process().Kill()
}

func (n *Node) Signal(s syscall.Signal) error { return n.Process().Signal(s) }

// Terminate sends SIGTERM, as systemd does.
func (n *Node) Terminate() error { return n.Signal(syscall.SIGTERM) }

// Pause stops the process with SIGSTOP until Resume.
func (n *Node) Pause() error {
	n.paused.Store(true)
	return n.Signal(syscall.SIGSTOP)
}

// Resume continues a paused process. It fails if the process is gone, because the next fault would then end the majority.
func (n *Node) Resume() error {
	n.paused.Store(false)
	if !n.Running() {
		return errors.New(n.Name + " has exited before the end of its pause: " + n.Process().Result())
	}
	return n.Signal(syscall.SIGCONT)
}

// Paused reports whether the process is paused.
func (n *Node) Paused() bool { return n.paused.Load() }

// Wipe deletes the data directory. The node must not be running.
func (n *Node) Wipe() error {
	if n.Running() {
		return errors.New("cannot wipe " + n.Name + " while it is running")
	}
	return os.RemoveAll(n.DataDir)
}

// API returns a client that uses only this node, as the admin.
func (n *Node) API() *client.Client { return n.api }

// URL returns the base URL of the API.
func (n *Node) URL() string {
	if n.Address != "" {
		return "http://" + n.Address
	}
	return "http://" + n.HTTP
}

// Get returns the status and body of a GET request without credentials on a new connection.
func (n *Node) Get(path string) (int, string, error) {
	h := http.Client{Timeout: Timeout, Transport: &http.Transport{DisableKeepAlives: true}}
	r, err := h.Get(n.URL() + path)
	if err != nil {
		return 0, "", err
	}
	defer r.Body.Close()
	body, err := io.ReadAll(r.Body)
	return r.StatusCode, string(body), err
}

// WaitReady waits until the node accepts requests.
func (n *Node) WaitReady(ctx context.Context) error {
	return Until(ctx, CatchUpTimeout, n.Name+" is ready", func() error {
		if !n.Running() {
			return Permanent(errors.New("the process exited: " + n.Process().Result()))
		}
		return n.readiness(http.StatusOK)
	})
}

// WaitUnready waits until the node reports that it does not accept requests.
func (n *Node) WaitUnready(ctx context.Context) error {
	return Until(ctx, Timeout, n.Name+" is not ready", func() error { return n.readiness(http.StatusServiceUnavailable) })
}

func (n *Node) readiness(want int) error {
	status, body, err := n.Get("/readyz")
	if err == nil && status != want {
		err = fmt.Errorf("%d %s", status, body)
	}
	return err
}

// View returns the cluster as this node sees it.
func (n *Node) View(ctx context.Context) (admin.Cluster, error) {
	if !n.Running() {
		return admin.Cluster{}, errors.New(n.Name + " is not running")
	}
	ctx, cancel := context.WithTimeout(ctx, 2*time.Second)
	defer cancel()
	return admin.New(n.api).Cluster(ctx)
}

// reserved has the UDP ports with which this process reserves its addresses.
var reserved sync.Map

// FreeAddress returns an unused loopback address. Its port is below 32768, because the kernel could
// assign a higher port to an outgoing connection in the meantime. The UDP port with the same number
// stays open, so that no other test process chooses this address before the node listens.
func FreeAddress() (string, error) {
	for {
		address := fmt.Sprintf("127.0.0.1:%d", 12_000+rand.IntN(20_000))
		reservation, err := net.ListenPacket("udp", address)
		if errors.Is(err, syscall.EADDRINUSE) {
			continue
		}
		if err != nil {
			return "", fmt.Errorf("reserve address: %w", err)
		}
		l, err := net.Listen("tcp", address)
		if errors.Is(err, syscall.EADDRINUSE) {
			reservation.Close()
			continue
		}
		if err != nil {
			return "", fmt.Errorf("find free address: %w", err)
		}
		reserved.Store(address, reservation)
		return address, l.Close()
	}
}
