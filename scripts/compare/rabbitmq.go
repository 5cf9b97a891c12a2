package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"

	amqp "github.com/rabbitmq/amqp091-go"
)

// rabbitMQ is three nodes with their own directory, Erlang cookie and port mapper (epmd), so that
// they do not affect a RabbitMQ server on this machine. All other settings are defaults.
type rabbitMQ struct {
	ports  *ports
	prefix string // of the installation

	env       []string // environment of the nodes and of rabbitmqctl
	addresses []string
	epmd      *process
	running   []*process
	control   *amqp.Connection
	shapes    int      // so far
	queues    []string // of the current shape
}

func (r *rabbitMQ) processes() []*process { return r.running }

func (r *rabbitMQ) stop() {
	if r.control != nil {
		_ = r.control.CloseDeadline(immediately()) // the nodes will be killed anyway
	}
	killAll(append(r.running, r.epmd))
}

func (r *rabbitMQ) start(ctx context.Context, dir string) error {
	found, err := r.ports.free(2*nodes + 1)
	if err != nil {
		return err
	}
	r.addresses, r.running, r.epmd, r.control = nil, nil, nil, nil
	r.shapes, r.queues = 0, nil
	epmdPort := strconv.Itoa(found[2*nodes])
	r.env = []string{"PATH=" + filepath.Join(r.prefix, "bin") + ":" + os.Getenv("PATH"),
		"ERL_EPMD_PORT=" + epmdPort, "ERL_EPMD_ADDRESS=127.0.0.1", "HOME=" + dir, "RABBITMQ_CONF_ENV_FILE=" + filepath.Join(dir, "none"),
		"RABBITMQ_ENABLED_PLUGINS_FILE=" + filepath.Join(dir, "enabled_plugins"), "RABBITMQ_CONFIG_FILE=" + filepath.Join(dir, "rabbitmq.conf")}
	if err := r.writeFiles(dir); err != nil {
		return err
	}
	if r.epmd, err = startProcess(filepath.Join(dir, "epmd"), r.env, filepath.Join(r.prefix, "bin", "epmd"), "-port", epmdPort, "-address", "127.0.0.1"); err != nil {
		return err
	}
	for i := range nodes {
		r.addresses = append(r.addresses, loopback(found[2*i]))
	}
	for i := range nodes {
		p, err := r.startNode(i, filepath.Join(dir, strconv.Itoa(i)), found[2*i], found[2*i+1])
		if err != nil {
			return err
		}
		r.running = append(r.running, p)
	}
	// The nodes start together, because each waits for the others before it joins.
	for i := range nodes {
		if err := await(ctx, "RabbitMQ", r.running, func(context.Context) error { return r.reachable(i) }); err != nil {
			return err
		}
	}
	_, err = r.ctl(ctx, "await_online_nodes", strconv.Itoa(nodes))
	return err
}

// writeFiles writes the files that all nodes share.
func (r *rabbitMQ) writeFiles(dir string) error {
	configuration := "cluster_formation.peer_discovery_backend = classic_config\nlog.console = true\nlog.console.level = error\nlog.file = false\n"
	configuration += fmt.Sprintf("cluster_formation.target_cluster_size_hint = %d\n", nodes)
	for i := range nodes {
		configuration += fmt.Sprintf("cluster_formation.classic_config.nodes.%d = %s\n", i+1, rabbitName(i))
	}
	return errors.Join(
		os.MkdirAll(dir, 0o755),
		os.WriteFile(filepath.Join(dir, "rabbitmq.conf"), []byte(configuration), 0o644),
		os.WriteFile(filepath.Join(dir, "enabled_plugins"), []byte("[].\n"), 0o644),
		os.WriteFile(filepath.Join(dir, ".erlang.cookie"), []byte("COMPARE"), 0o400), // Erlang requires this mode
	)
}

func (r *rabbitMQ) startNode(i int, dir string, port, distributionPort int) (*process, error) {
	env := append(r.env, "RABBITMQ_NODENAME="+rabbitName(i), "RABBITMQ_NODE_IP_ADDRESS=127.0.0.1", "RABBITMQ_NODE_PORT="+strconv.Itoa(port),
		"RABBITMQ_DIST_PORT="+strconv.Itoa(distributionPort), "RABBITMQ_MNESIA_BASE="+filepath.Join(dir, "data"), "RABBITMQ_LOG_BASE="+filepath.Join(dir, "logs"),
		"RABBITMQ_SERVER_ADDITIONAL_ERL_ARGS=-kernel inet_dist_use_interface {127,0,0,1}",
		"RUNNING_UNDER_SYSTEMD=true") // makes the script replace itself by the server
	return startProcess(dir, env, r.script("rabbitmq-server"))
}

// script returns the path of one of RabbitMQ's programs.
func (r *rabbitMQ) script(name string) string {
	return filepath.Join(r.prefix, "lib", "rabbitmq", "sbin", name)
}

func rabbitName(node int) string { return "compare" + strconv.Itoa(node) + "@localhost" }

func (r *rabbitMQ) dial(node int) (*amqp.Connection, error) {
	return amqp.Dial("amqp://guest:guest@" + r.addresses[node])
}

func (r *rabbitMQ) reachable(node int) error {
	conn, err := r.dial(node)
	if err != nil {
		return err
	}
	if node == 0 {
		r.control = conn
		return nil
	}
	return conn.Close()
}

// ctl runs rabbitmqctl on the first node.
func (r *rabbitMQ) ctl(ctx context.Context, args ...string) (string, error) {
	c := command(ctx, "", r.script("rabbitmqctl"), append([]string{"--quiet", "--node", rabbitName(0)}, args...)...)
	c.Env = append(os.Environ(), r.env...)
	return printed(c)
}

func (r *rabbitMQ) newQueue(ctx context.Context, s shape) (leader int, err error) {
	ch, err := r.control.Channel()
	if err != nil {
		return 0, fmt.Errorf("RabbitMQ: open channel: %w", err)
	}
	defer ch.Close()
	for _, queue := range r.queues {
		if _, err := ch.QueueDelete(queue, false, false, false); err != nil {
			return 0, fmt.Errorf("RabbitMQ: delete queue: %w", err)
		}
	}
	r.shapes++
	r.queues = queueNames(r.shapes, s)
	settings := amqp.Table{"x-queue-type": "quorum", "x-quorum-initial-group-size": nodes, "x-queue-leader-locator": "balanced"}
	for _, queue := range r.queues {
		if _, err := ch.QueueDeclare(queue, true, false, false, false, settings); err != nil {
			return 0, fmt.Errorf("RabbitMQ: declare queue: %w", err)
		}
	}
	err = await(ctx, "RabbitMQ queue", r.running, func(ctx context.Context) error {
		text, err := r.ctl(ctx, "list_queues", "name", "leader", "members", "online", "--formatter", "json")
		if err != nil {
			return err
		}
		leader, err = rabbitLeader(text, len(r.queues))
		return err
	})
	return leader, err
}

// rabbitLeader returns the leader of the first queue in the output of list_queues. All nodes must have a replica of each queue.
func rabbitLeader(text string, count int) (int, error) {
	var queues []struct {
		Leader  string   `json:"leader"`
		Members []string `json:"members"`
		Online  []string `json:"online"`
	}
	if err := json.Unmarshal([]byte(text), &queues); err != nil {
		return 0, fmt.Errorf("list queues: %w: %s", err, text)
	}
	complete := 0
	for _, q := range queues {
		if len(q.Members) == nodes && len(q.Online) == nodes {
			complete++
		}
	}
	if len(queues) != count || complete != count {
		return 0, fmt.Errorf("want %d queues with three online members: %s", count, text)
	}
	for i := range nodes {
		if queues[0].Leader == rabbitName(i) {
			return i, nil
		}
	}
	return 0, fmt.Errorf("the queue has no leader: %s", text)
}

func (r *rabbitMQ) connect(_ context.Context, node int, s shape, number int) (connection, error) {
	conn, err := r.dial(node)
	if err != nil {
		return nil, err
	}
	return newRabbitConnection(conn, newQueueShare(r.queues, number, s.clients), s.bodyBytes())
}

// rabbitSeries is the release series that the comparison installs.
const rabbitSeries = "4.2"

// installRabbitMQ installs RabbitMQ and Erlang from conda-forge into the user's cache, unless they are there.
func installRabbitMQ(ctx context.Context) (prefix, release string, err error) {
	cache, err := os.UserCacheDir()
	if err != nil {
		return "", "", err
	}
	prefix = filepath.Join(cache, "fastqueue", "rabbitmq")
	if release, err = rabbitRelease(prefix); err == nil {
		return prefix, release, nil
	}
	if _, err := exec.LookPath("micromamba"); err != nil {
		return "", "", errors.New("install micromamba, which then installs RabbitMQ, or select other systems with --systems")
	}
	_, err = output(ctx, "", "micromamba", "create", "--yes", "--quiet", "--prefix", prefix, "--channel", "conda-forge", "rabbitmq-server="+rabbitSeries)
	if err != nil {
		return "", "", err
	}
	release, err = rabbitRelease(prefix)
	return prefix, release, err
}

// rabbitRelease returns the installed versions of RabbitMQ and Erlang.
func rabbitRelease(prefix string) (string, error) {
	var versions []string
	for _, pattern := range []string{"rabbitmq-server-" + rabbitSeries + ".*.json", "erlang-[0-9]*.json"} {
		found, _ := filepath.Glob(filepath.Join(prefix, "conda-meta", pattern)) // the patterns are valid
		if len(found) != 1 {
			return "", fmt.Errorf("%s does not contain RabbitMQ %s and Erlang", prefix, rabbitSeries)
		}
		parts := strings.Split(filepath.Base(found[0]), "-") // name, version, build
		versions = append(versions, parts[len(parts)-2])
	}
	return strings.Join(versions, " on Erlang "), nil
}
