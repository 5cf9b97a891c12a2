package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
	"golang.org/x/sync/errgroup"
)

// natsConsumer is the consumer that all clients share.
const natsConsumer = "workers"

// go.mod contains the version of this package.
const natsServerPackage = "github.com/nats-io/nats-server/v2"

// natsCluster is three NATS servers with JetStream and file storage. Each queue is a stream with
// three replicas that deletes acknowledged messages.
type natsCluster struct {
	ports      *ports
	program    string
	syncAlways bool          // sync before every response instead of every two minutes
	roundTrip  time.Duration // that a proxy adds between the nodes, or 0

	cluster   []string    // listen addresses for other nodes
	proxy     *delayProxy // nil without roundTrip
	addresses []string
	monitors  []string
	running   []*process
	control   *nats.Conn
	shapes    int      // so far
	streams   []string // of the current shape. A name is also the subject
}

func (n *natsCluster) processes() []*process { return n.running }

func (n *natsCluster) stop() {
	if n.control != nil {
		n.control.Close()
	}
	killAll(n.running)
	if n.proxy != nil {
		n.proxy.stop()
		n.proxy = nil
	}
}

func (n *natsCluster) start(ctx context.Context, dir string) error {
	found, err := n.ports.free(3 * nodes)
	if err != nil {
		return err
	}
	n.addresses, n.monitors, n.running, n.control = nil, nil, nil, nil
	n.shapes, n.streams = 0, nil
	n.cluster = nil
	for i := range nodes {
		n.addresses = append(n.addresses, loopback(found[3*i]))
		n.monitors = append(n.monitors, loopback(found[3*i+1]))
		n.cluster = append(n.cluster, loopback(found[3*i+2]))
	}
	routes := n.cluster
	if n.roundTrip > 0 {
		if n.proxy, err = startDelayProxy(ctx, filepath.Join(dir, "proxy"), n.ports, n.roundTrip, n.cluster); err != nil {
			return err
		}
		routes = n.proxy.addresses
	}
	for i := range nodes {
		p, err := n.startNode(i, filepath.Join(dir, strconv.Itoa(i)), routes)
		if err != nil {
			return err
		}
		n.running = append(n.running, p)
	}
	if err := await(ctx, "NATS", n.running, n.ready); err != nil || n.proxy == nil {
		return err
	}
	sleepUntil(ctx, time.Now().Add(settleTime))
	return n.checkRoutes(ctx)
}

// checkRoutes fails if a route is faster than the proxy. NATS also opens routes to addresses that it learns from other nodes.
func (n *natsCluster) checkRoutes(ctx context.Context) error {
	for _, address := range n.monitors {
		info, err := natsInfo(ctx, address+"/routez")
		if err != nil {
			return err
		}
		for _, route := range info.Routes {
			if took, err := time.ParseDuration(route.RTT); err != nil || took < n.roundTrip {
				return fmt.Errorf("a route of NATS has the round trip %q, want at least %s", route.RTT, n.roundTrip)
			}
		}
	}
	return nil
}

func (n *natsCluster) startNode(i int, dir string, routes []string) (*process, error) {
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return nil, fmt.Errorf("create directory for NATS: %w", err)
	}
	path := filepath.Join(dir, "nats.conf")
	if err := os.WriteFile(path, n.configuration(i, dir, routes), 0o644); err != nil {
		return nil, fmt.Errorf("write configuration of NATS: %w", err)
	}
	return startProcess(dir, nil, n.program, "--config", path)
}

// configuration returns the configuration of a node. It uses defaults except for addresses and
// syncAlways.
func (n *natsCluster) configuration(i int, dir string, routes []string) []byte {
	sync := ""
	if n.syncAlways {
		sync = "sync_interval: always"
	}
	return fmt.Appendf(nil, `server_name: %s
listen: %s
http: %s
jetstream { store_dir: %q
%s }
cluster { name: compare
listen: %q
advertise: %q
routes: [nats://%s] }
`, natsName(i), n.addresses[i], n.monitors[i], filepath.Join(dir, "data"), sync, n.cluster[i], routes[i], strings.Join(routes, ", nats://"))
}

func natsName(node int) string { return "node" + strconv.Itoa(node) }

// ready checks that all nodes have joined, use the right sync interval, and have a JetStream
// leader.
func (n *natsCluster) ready(ctx context.Context) error {
	leader := ""
	for _, address := range n.monitors {
		info, err := natsInfo(ctx, address+"/jsz?config=true")
		if err != nil {
			return err
		}
		if info.Config.SyncAlways != n.syncAlways {
			return fmt.Errorf("NATS uses sync_interval always: %t, want %t", info.Config.SyncAlways, n.syncAlways)
		}
		leader = info.Meta.Leader
		if leader == "" || info.Meta.Size != nodes {
			return errors.New("NATS has no JetStream leader yet")
		}
	}
	if n.control != nil {
		return nil
	}
	var err error
	n.control, err = nats.Connect(n.addresses[0])
	return err
}

// natsServerInfo is a part of the response from /jsz or /routez.
type natsServerInfo struct {
	Config struct {
		SyncAlways bool `json:"sync_always"`
	} `json:"config"`
	Meta struct {
		Leader string `json:"leader"`
		Size   int    `json:"cluster_size"`
	} `json:"meta_cluster"`
	Routes []struct{ RTT string }
}

func natsInfo(ctx context.Context, page string) (info natsServerInfo, err error) {
	r, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+page, nil)
	if err != nil {
		return info, err
	}
	answer, err := http.DefaultClient.Do(r)
	if err != nil {
		return info, err
	}
	defer answer.Body.Close()
	return info, json.NewDecoder(answer.Body).Decode(&info)
}

func (n *natsCluster) newQueue(ctx context.Context, s shape) (leader int, err error) {
	js, err := jetstream.New(n.control)
	if err != nil {
		return 0, err
	}
	for _, name := range n.streams {
		if err := js.DeleteStream(ctx, name); err != nil {
			return 0, fmt.Errorf("delete stream: %w", err)
		}
	}
	n.shapes++
	n.streams = queueNames(n.shapes, s)
	leaders := make([]string, len(n.streams))
	var creating errgroup.Group
	creating.SetLimit(dialers)
	for i, name := range n.streams {
		creating.Go(func() error {
			return await(ctx, "NATS stream", n.running, func(ctx context.Context) (err error) {
				leaders[i], err = makeStream(ctx, js, name)
				return err
			})
		})
	}
	if err := creating.Wait(); err != nil {
		return 0, err
	}
	return strconv.Atoi(strings.TrimPrefix(leaders[0], "node"))
}

// makeStream creates the stream and its consumer if necessary, and returns the leader of the
// stream. It returns an error until all replicas are ready.
func makeStream(ctx context.Context, js jetstream.JetStream, name string) (leader string, err error) {
	stream, err := js.CreateStream(ctx, jetstream.StreamConfig{Name: name, Subjects: []string{name}, Storage: jetstream.FileStorage,
		Replicas: nodes, Retention: jetstream.WorkQueuePolicy})
	if err != nil {
		return "", fmt.Errorf("create stream: %w", err)
	}
	consumer, err := stream.CreateConsumer(ctx, jetstream.ConsumerConfig{Durable: natsConsumer, AckPolicy: jetstream.AckExplicitPolicy, Replicas: nodes})
	if err != nil {
		return "", fmt.Errorf("create consumer: %w", err)
	}
	s, err := stream.Info(ctx)
	if err != nil {
		return "", err
	}
	c, err := consumer.Info(ctx)
	if err != nil {
		return "", err
	}
	return s.Cluster.Leader, errors.Join(natsComplete(s.Cluster), natsComplete(c.Cluster))
}

// natsComplete returns an error unless a Raft group has a leader and two current followers.
func natsComplete(c *jetstream.ClusterInfo) error {
	if c == nil || c.Leader == "" || len(c.Replicas) != nodes-1 {
		return fmt.Errorf("want a leader and two followers: %+v", c)
	}
	for _, r := range c.Replicas {
		if !r.Current || r.Offline {
			return fmt.Errorf("replica %s is lagging", r.Name)
		}
	}
	return nil
}

func (n *natsCluster) connect(_ context.Context, node int, s shape, number int) (connection, error) {
	conn, err := nats.Connect(n.addresses[node])
	if err != nil {
		return nil, err
	}
	js, err := jetstream.New(conn)
	return &natsConnection{conn: conn, js: js, queueShare: newQueueShare(n.streams, number, s.clients), bodyBytes: s.bodyBytes()}, err
}

// buildNATS builds the server and returns its version.
func buildNATS(ctx context.Context, work string) (program, release string, err error) {
	program = filepath.Join(work, "nats-server")
	if err := build(ctx, ".", program, natsServerPackage); err != nil {
		return "", "", err
	}
	release, err = output(ctx, ".", "go", "list", "-m", "-f", "{{.Version}}", natsServerPackage)
	return program, release, err
}
