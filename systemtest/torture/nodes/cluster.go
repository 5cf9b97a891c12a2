package nodes

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/fastqueue/fastqueue/client"
)

// Secrets of all test clusters.
const (
	JoinToken     = "fqj-0123456789abcdefghijklmnopqrstuv"
	AdminPassword = "correct horse battery staple"
)

// QueueLength is the highest maximum length, so that no queue is ever full.
const QueueLength = 100_000_000

// Environment returns the environment variables of every node.
func Environment() []string {
	return []string{"FASTQUEUE_JOIN_TOKEN=" + JoinToken, "FASTQUEUE_ADMIN_PASSWORD=" + AdminPassword}
}

// Cluster is a cluster of processes on this machine.
type Cluster struct {
	Binary string
	Dir    string // for data directories and logs
	Nodes  []*Node
	Former []*Node // removed nodes
	// OnAdd can change a new node before its first start. It may be nil.
	OnAdd func(*Node) error
	// OnExit is called after a process exits. It may be nil.
	OnExit func(*Process)

	token atomic.Pointer[string] // access token of the admin

	mu      sync.Mutex
	clients []*client.Client
}

// New prepares n nodes without starting them. The first one bootstraps the cluster, and the others
// join it.
func New(binary, dir string, n int, flags ...string) (*Cluster, error) {
	c := &Cluster{Binary: binary, Dir: dir}
	for range n {
		if _, err := c.Add(flags...); err != nil {
			return nil, err
		}
	}
	return c, nil
}

// Add prepares another node with a new name, without starting it.
func (c *Cluster) Add(flags ...string) (*Node, error) {
	name := fmt.Sprintf("n%d", len(c.All()))
	if err := os.MkdirAll(c.Dir, 0o700); err != nil {
		return nil, fmt.Errorf("create cluster directory: %w", err)
	}
	n := &Node{Name: name, c: c, DataDir: filepath.Join(c.Dir, name), LogPath: filepath.Join(c.Dir, name+".log"), Flags: flags, Command: []string{"serve"}}
	var err1, err2 error
	n.HTTP, err1 = FreeAddress()
	n.Peer, err2 = FreeAddress()
	if err := errors.Join(err1, err2); err != nil {
		return nil, err
	}
	if c.OnAdd != nil {
		if err := c.OnAdd(n); err != nil {
			return nil, err
		}
	}
	if len(c.Nodes) > 0 {
		n.Command = []string{"join", c.Nodes[0].Peer}
	}
	c.Nodes = append(c.Nodes, n)
	return n, nil
}

// Open starts all nodes and waits until they are voters.
func (c *Cluster) Open(ctx context.Context) error {
	for _, n := range c.Nodes {
		if err := c.openNode(n); err != nil {
			return err
		}
		if n.Command[0] == "join" {
			if err := n.Process().WaitOutput(ctx, "joined"); err != nil {
				return err
			}
		}
		if err := n.WaitReady(ctx); err != nil {
			return err
		}
	}
	return c.settle(ctx)
}

// OpenPeers is like Open, but starts all nodes with the same --peers flag.
func (c *Cluster) OpenPeers(ctx context.Context) error {
	var peers []string
	for _, n := range c.Nodes {
		peers = append(peers, n.Peer)
	}
	for _, n := range c.Nodes {
		n.Command = []string{"serve", "--peers", strings.Join(peers, ",")}
		if err := c.openNode(n); err != nil {
			return err
		}
	}
	for _, n := range c.Nodes {
		if err := n.WaitReady(ctx); err != nil {
			return err
		}
	}
	return c.settle(ctx)
}

func (c *Cluster) openNode(n *Node) error {
	if err := c.ConnectTo(n); err != nil {
		return err
	}
	return n.Start()
}

// settle waits until all nodes are voters, and logs in.
func (c *Cluster) settle(ctx context.Context) error {
	if err := c.WaitVoters(ctx, len(c.Nodes)); err != nil {
		return err
	}
	return c.LogIn(ctx)
}

// ConnectTo creates the client for Node.API. Open calls it for all nodes.
func (c *Cluster) ConnectTo(n *Node) (err error) {
	n.api, err = c.NewClient(client.Config{URLs: []string{n.URL()}, Username: "admin", Password: AdminPassword})
	return err
}

// Close kills all nodes and closes all clients.
func (c *Cluster) Close() error {
	var errs []error
	for _, n := range c.All() {
		errs = append(errs, n.Kill())
	}
	c.CloseClients()
	return errors.Join(errs...)
}

// CloseClients closes idle connections. The clients can still be used.
func (c *Cluster) CloseClients() {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, cl := range c.clients {
		cl.Close()
	}
}

// NewClient creates a client that tries its URLs in order, and whose queues have the defaults of the API. Close closes it.
func (c *Cluster) NewClient(config client.Config) (*client.Client, error) {
	config.Ordered, config.APIDefaults = true, true
	cl, err := client.New(config)
	if err != nil {
		return nil, err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.clients = append(c.clients, cl)
	return cl, nil
}

// URLs returns the URLs of all nodes, starting with node i modulo the number of nodes.
func (c *Cluster) URLs(i int) []string {
	var urls []string
	for k := range c.Nodes {
		urls = append(urls, c.Nodes[(i+k)%len(c.Nodes)].URL())
	}
	return urls
}

// Token returns the access token from LogIn.
func (c *Cluster) Token() string {
	if t := c.token.Load(); t != nil {
		return *t
	}
	return ""
}

// LogIn gets a new access token for the admin.
func (c *Cluster) LogIn(ctx context.Context) error {
	return Until(ctx, Timeout, "login", func() error {
		for _, n := range c.Nodes {
			if !n.Running() {
				continue
			}
			if err := n.api.Login(ctx); err != nil {
				return err
			}
			token, err := n.api.Token(ctx)
			if err == nil {
				c.token.Store(&token)
			}
			return err
		}
		return errors.New("no node is running")
	})
}

// CreateQueue creates a queue that is never full.
func (c *Cluster) CreateQueue(ctx context.Context, name string, settings client.QueueSettings) error {
	settings.MaxLength = QueueLength
	if _, err := c.Nodes[0].api.CreateQueue(ctx, name, settings); err != nil {
		return fmt.Errorf("create queue %s: %w", name, err)
	}
	return nil
}

// Others returns all nodes except the given one.
func (c *Cluster) Others(than *Node) []*Node {
	var rest []*Node
	for _, n := range c.Nodes {
		if n != than {
			rest = append(rest, n)
		}
	}
	return rest
}

// JoinCommand returns the command that adds n to the cluster through any of the other nodes.
func (c *Cluster) JoinCommand(n *Node) []string {
	verb := []string{"join"}
	for _, other := range c.Others(n) {
		verb = append(verb, other.Peer)
	}
	return verb
}

// Drop moves a stopped node from Nodes to Former.
func (c *Cluster) Drop(n *Node) {
	c.Nodes = c.Others(n)
	c.Former = append(c.Former, n)
}

// All returns all nodes, including removed ones.
func (c *Cluster) All() []*Node { return append(c.Nodes[:len(c.Nodes):len(c.Nodes)], c.Former...) }
