package node

import (
	"cmp"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os"
	"strings"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/fastqueue/fastqueue/auth"
	"github.com/fastqueue/fastqueue/cluster"
	"github.com/fastqueue/fastqueue/cluster/replica"
	"github.com/fastqueue/fastqueue/cmd/fastqueue/cli"
	"github.com/fastqueue/fastqueue/cmd/fastqueue/relay"
	"github.com/fastqueue/fastqueue/httpd"
)

// Options are the common flags of serve and join.
type Options struct {
	nodeName         string
	nodeNamed        bool // the user has chosen the name
	dataDir          string
	httpAddr         string
	clusterAddr      string
	advertiseHTTP    string
	advertiseCluster string
	peers            []string
	standby          bool
	joinToken        string          // not a flag
	outbox           *relay.Embedded // of a test node; nil: none
	logStore         string
	logLevel         string
	logFormat        string
	drainTime        time.Duration
	registration     string
	trustedProxies   []string
	proxyNetworks    []netip.Prefix // from trustedProxies
	diskReserve      string
	reserve          cluster.DiskReserve // from diskReserve
	metricsOpen      bool
	backups          backupOptions
	tls              httpd.TLSFiles
	plainHTTP        bool
	sqsAnyKey        bool
	testClock        bool
	kubernetes       auth.Kubernetes
	cpuProfile       string
	levelDelay       time.Duration
	tuning           replica.Tuning
}

func (o *Options) AddFlags(f *pflag.FlagSet) {
	f.StringVar(&o.nodeName, "node-name", "", "name of this node, unique in the cluster (default: host name, and the cluster port unless it is 9081)")
	f.StringVar(&o.dataDir, "data-dir", cli.DefaultDataDir, "directory for the data of this node; created if it does not exist")
	f.StringVar(&o.httpAddr, "http-addr", "127.0.0.1:9080", "listen address of the HTTP API")
	f.StringVar(&o.clusterAddr, "cluster-addr", defaultClusterAddr, "listen address for other nodes")
	f.StringVar(&o.advertiseHTTP, "advertise-http", "", "address under which clients reach the HTTP API; a DNS name is resolved for each request (default: --http-addr)")
	f.StringVar(&o.advertiseCluster, "advertise-cluster", "", "address under which other nodes reach this one; a DNS name is resolved for each connection (default: --cluster-addr)")
	f.StringSliceVar(&o.peers, "peers", nil, "cluster addresses of all nodes, including this one; use the same list on each node")
	f.BoolVar(&o.standby, "standby", false, "keep a copy of the cluster for the loss of its site, but never vote and serve no clients; with serve, --peers names the voters")
	cli.AddChoice(f, &o.logStore, "log-store", "wal", "Raft log store for a new data directory: wal or bolt", "wal", "bolt")
	cli.AddChoice(f, &o.logLevel, "log-level", "info", "log level: trace, debug, info, warn or error", LogLevels()...)
	cli.AddChoice(f, &o.logFormat, "log-format", "text", "log format: text or json", "text", "json")
	f.DurationVar(&o.drainTime, "drain-time", 5*time.Second, "time after SIGTERM during which the node still accepts requests; a cluster of one node does not wait")
	cli.AddChoice(f, &o.registration, "registration", "", "who can create users through this node: open (every client) or closed (only admins) (default: closed, except for clients on this machine if the node listens only there)",
		registrationOpen, registrationClosed)
	f.StringSliceVar(&o.trustedProxies, "trusted-proxies", nil, "addresses and networks of load balancers, such as 10.0.0.5 or 10.1.0.0/16; the node trusts X-Forwarded-For only from these")
	f.StringVar(&o.diskReserve, "disk-reserve", "", "disk space to keep free, such as 10GiB or 5%; with less, the node transfers the leadership, and the cluster rejects sends if most voters have less (default: the larger of 5% and 1GiB)")
	f.StringVar(&o.tls.Certificate, "tls-cert", "", "PEM file with the certificate of the HTTP API; other machines then use HTTPS")
	f.StringVar(&o.tls.Key, "tls-key", "", "PEM file with the private key of --tls-cert")
	f.StringVar(&o.tls.ClientCA, "tls-client-ca", "", "PEM file with an authority; other machines then need a client certificate from it, in addition to their credentials")
	f.BoolVar(&o.plainHTTP, "plain-http", false, "serve other machines without HTTPS; only for a load balancer or service mesh that encrypts")
	f.BoolVar(&o.sqsAnyKey, "sqs-any-key", false, "accept Amazon SQS requests of this machine with any access key and signature; only for development")
	f.BoolVar(&o.testClock, "test-clock", false, "let \"fastqueue cluster advance\" skip time; only for tests with a single node")
	f.StringVar(&o.kubernetes.URL, "kubernetes-url", "", "API server with the keys of trusted issuers that have \"kubernetes\" (default: that of the pod)")
	f.StringVar(&o.kubernetes.Credentials, "kubernetes-credentials", "/var/run/secrets/kubernetes.io/serviceaccount", "directory with the files token and ca.crt for --kubernetes-url")
	o.backups.addFlags(f)
	f.BoolVar(&o.metricsOpen, "metrics-open", false, "serve /metrics to other machines without credentials")
	f.StringVar(&o.cpuProfile, "cpu-profile", "", "file for a CPU profile of the node until it stops, for \"go tool pprof\"")
	f.DurationVar(&o.levelDelay, levelDelayFlag, cluster.DefaultLevelDelay, "time that all nodes must have run a new version before new features start")
	if err := f.MarkHidden(levelDelayFlag); err != nil {
		panic(err) // the flag exists
	}
	addTuningFlags(f, &o.tuning)
}

// levelDelayFlag is a hidden flag for tests, which cannot wait for an hour.
const levelDelayFlag = "level-delay"

const (
	defaultClusterAddr = "127.0.0.1:9081"
)

// The values of --registration.
const (
	registrationOpen   = "open"
	registrationClosed = "closed"
)

// Complete sets defaults that depend on other options, and returns an error for invalid values.
func (o *Options) Complete() error {
	if err := o.checkValues(); err != nil {
		return err
	}
	return o.completeTogether()
}

// checkValues reads the flags that are texts, and returns an error for a value that no node accepts.
func (o *Options) checkValues() (err error) {
	if o.reserve, err = ParseDiskReserve(o.diskReserve); err != nil {
		return fmt.Errorf("--disk-reserve: %w", err)
	}
	if o.drainTime < 0 {
		return fmt.Errorf("--drain-time %s: use 0s or more", o.drainTime)
	}
	if o.nodeName != "" {
		err = o.completeName()
	}
	return cmp.Or(checkListen("--http-addr", o.httpAddr), checkListen("--cluster-addr", o.clusterAddr),
		checkAdvertised("--advertise-http", o.advertiseHTTP), checkAdvertised("--advertise-cluster", o.advertiseCluster),
		err, checkAddresses("--peers", o.peers), o.completeProxies(), o.completeKubernetes(), o.backups.complete(), checkTuning(&o.tuning))
}

// completeKubernetes finds the API server of a pod.
func (o *Options) completeKubernetes() error {
	if host := os.Getenv("KUBERNETES_SERVICE_HOST"); o.kubernetes.URL == "" && host != "" {
		o.kubernetes.URL = "https://" + net.JoinHostPort(host, cmp.Or(os.Getenv("KUBERNETES_SERVICE_PORT"), "443"))
	}
	if o.kubernetes.URL != "" && !strings.HasPrefix(o.kubernetes.URL, "https://") {
		return fmt.Errorf("--kubernetes-url %s: use an address that begins with https://", o.kubernetes.URL)
	}
	return nil
}

// completeTogether does the rest of complete, which depends on several options or on this machine.
func (o *Options) completeTogether() error {
	if o.testClock && (len(o.peers) > 1 || o.standby) {
		return errors.New("--test-clock is only for a single node: leave it out, or --peers and --standby")
	}
	return cmp.Or(completeAddress(&o.advertiseHTTP, o.httpAddr, "--http-addr", "--advertise-http"),
		completeAddress(&o.advertiseCluster, o.clusterAddr, "--cluster-addr", "--advertise-cluster"),
		o.completeName(), o.checkTLS(), CheckDataDir(o.dataDir))
}

// completeName sets the default of the node name. Nodes of one machine differ in the cluster port.
func (o *Options) completeName() error {
	o.nodeNamed = o.nodeName != ""
	if !o.nodeNamed {
		host, err := os.Hostname()
		if err != nil {
			return fmt.Errorf("find host name for --node-name: %w", err)
		}
		_, port, err := net.SplitHostPort(o.advertiseCluster)
		if err != nil {
			return fmt.Errorf("--advertise-cluster: %w", err)
		}
		o.nodeName, _, _ = strings.Cut(host, ".")
		if !strings.HasSuffix(defaultClusterAddr, ":"+port) {
			o.nodeName += "-" + port
		}
	}
	if !cluster.IsNodeName(o.nodeName) {
		return fmt.Errorf("--node-name %q: use 1 to 63 letters, digits, '-', '_' and '.', and begin and end with a letter or digit", o.nodeName)
	}
	return nil
}

// completeAddress uses the listen address as the advertised address, unless it is a wildcard.
func completeAddress(advertise *string, listen, listenFlag, advertiseFlag string) error {
	if *advertise != "" {
		return nil
	}
	if host, _, _ := net.SplitHostPort(listen); cli.IsWildcard(host) {
		return fmt.Errorf("%s %s listens on all addresses: set %s to the address or name under which others reach this node", listenFlag, listen, advertiseFlag)
	}
	*advertise = listen
	return checkAdvertised(advertiseFlag, listen)
}

func checkListen(flag, address string) error {
	_, port, err := net.SplitHostPort(address)
	if err == nil {
		_, err = net.LookupPort("tcp", port)
	}
	if err != nil {
		return fmt.Errorf("%s %q: use HOST:PORT, for example 127.0.0.1:9080", flag, address)
	}
	return nil
}

func checkAdvertised(flag, address string) error {
	if host, port, err := net.SplitHostPort(address); address != "" && (err != nil || cli.IsWildcard(host) || port == "0") {
		return fmt.Errorf("%s %q: use the address or name and the port under which others reach this node, for example node1.example.com:9081", flag, address)
	}
	return nil
}

// checkAddresses returns an error if an address is not HOST:PORT. what names the flag or argument.
func checkAddresses(what string, addresses []string) error {
	for _, a := range addresses {
		if host, port, err := net.SplitHostPort(a); err != nil || host == "" || port == "" {
			return fmt.Errorf("%s %q: use HOST:PORT with the cluster port of a node, for example 127.0.0.1:9081", what, a)
		}
	}
	return nil
}

func (o *Options) completeProxies() error {
	for _, text := range o.trustedProxies {
		network, err := netip.ParsePrefix(strings.TrimSpace(text))
		if address, notAddress := netip.ParseAddr(strings.TrimSpace(text)); notAddress == nil {
			network, err = address.Prefix(address.BitLen())
		}
		if err != nil {
			return fmt.Errorf("--trusted-proxies %q: use IP addresses and networks, for example 10.0.0.5 or 10.1.0.0/16", text)
		}
		o.proxyNetworks = append(o.proxyNetworks, network)
	}
	return nil
}

// registrationHere returns who can create users through this node, and an explanation for the
// operator.
func (o *Options) registrationHere() (registration httpd.Registration, explanation string) {
	onlyLoopback := true
	for _, address := range []string{o.httpAddr, o.advertiseHTTP, o.clusterAddr, o.advertiseCluster} {
		onlyLoopback = onlyLoopback && auth.IsLoopback(address)
	}
	switch {
	case o.registration == registrationOpen:
		return httpd.RegistrationOpen, "open to every client"
	case o.registration == "" && onlyLoopback:
		return httpd.RegistrationLocal, "open to clients on this machine; behind a proxy, use --registration closed"
	}
	return httpd.RegistrationClosed, "closed: only admins create users (fastqueue auth create)"
}

func LogLevels() []string { return []string{"trace", "debug", "info", "warn", "error"} }

func (o *Options) logsJSON() bool { return o.logFormat == "json" }

func (o *Options) logger() hclog.Logger {
	return hclog.New(&hclog.LoggerOptions{
		Name: "fastqueue", Level: hclog.LevelFromString(o.logLevel), JSONFormat: o.logsJSON(), Output: cli.BufferedStderr(),
	})
}

// The limits of the timeouts and sizes of Raft and its log. The lower ones are for tests, which take snapshots all the time.
const (
	minHeartbeat    = 100 * time.Millisecond
	maxHeartbeat    = 10 * time.Second
	maxEntries      = 100_000_000 // of --snapshot-entries and --trailing-logs
	fewTrailingLogs = 1_000       // with fewer, a node needs a snapshot after a short absence
	minLogBytes     = 4 << 10     // of --snapshot-bytes and --segment-bytes
	maxSnapshotSize = 1 << 40
	maxSegmentSize  = 1 << 30
)

// addTuningFlags adds flags that most clusters never need.
func addTuningFlags(f *pflag.FlagSet, t *replica.Tuning) {
	t.SnapshotBytes, t.SegmentBytes = cluster.DefaultSnapshotBytes, cluster.DefaultSegmentBytes
	f.DurationVar(&t.Heartbeat, "heartbeat", cluster.DefaultHeartbeat,
		"time without contact after which the nodes elect a new leader, 100ms to 10s; use the same value on all nodes, and raise it if leaders change without a fault")
	f.Uint64Var(&t.SnapshotEntries, "snapshot-entries", cluster.DefaultSnapshotEntries,
		"log entries that trigger a snapshot and log compaction; lower it if the node takes too long to start")
	f.Var((*cli.DataSize)(&t.SnapshotBytes), "snapshot-bytes", "log size that triggers a snapshot and log compaction; the log takes up to four times this size on disk")
	f.DurationVar(&t.FlushAfter, "flush-after", time.Second,
		"time spent applying log entries after which the state is written to disk, which bounds the start after a crash; 0 leaves that to snapshots")
	f.Uint64Var(&t.TrailingLogs, "trailing-logs", cluster.DefaultTrailingLogs,
		"log entries that compaction keeps, up to --snapshot-bytes; raise it if restarted nodes receive snapshots too often (below 1000 only in tests)")
	f.Var((*cli.DataSize)(&t.SegmentBytes), "segment-bytes", "size of new files of the wal log store; lower it for small disks")
}

// checkTuning returns an error for values out of range.
func checkTuning(t *replica.Tuning) error {
	if t.FlushAfter < 0 {
		return fmt.Errorf("--flush-after %s: must not be negative", t.FlushAfter)
	}
	if t.Heartbeat < minHeartbeat || t.Heartbeat > maxHeartbeat {
		return fmt.Errorf("--heartbeat %s: use %s to %s", t.Heartbeat, minHeartbeat, maxHeartbeat)
	}
	for _, n := range []struct {
		flag  string
		value uint64
	}{{"--snapshot-entries", t.SnapshotEntries}, {"--trailing-logs", t.TrailingLogs}} {
		if n.value < 1 || n.value > maxEntries {
			return fmt.Errorf("%s %d: use 1 to %d", n.flag, n.value, maxEntries)
		}
	}
	for _, s := range []struct {
		flag        string
		value, most cli.DataSize
	}{{"--snapshot-bytes", cli.DataSize(t.SnapshotBytes), maxSnapshotSize}, {"--segment-bytes", cli.DataSize(t.SegmentBytes), maxSegmentSize}} {
		if s.value < minLogBytes || s.value > s.most {
			return fmt.Errorf("%s %s: use %s to %s", s.flag, s.value, cli.DataSize(minLogBytes), s.most)
		}
	}
	return nil
}

// warnOfTuning logs a warning if a value is only for tests.
func warnOfTuning(t *replica.Tuning, log hclog.Logger) {
	if t.TrailingLogs < fewTrailingLogs {
		log.Warn("--trailing-logs is so low that nodes need a snapshot after a short absence; use such values only in tests",
			"trailing_logs", t.TrailingLogs, "should_be_at_least", fewTrailingLogs)
	}
}

// CheckSettings returns the error with which a node would reject a value. If the values only do not fit
// together or to this machine, it warns, because the node may get more flags or run elsewhere.
func CheckSettings(c *cli.Configuration) error {
	var o Options
	cmd := &cobra.Command{}
	o.AddFlags(cmd.Flags())
	cli.UseParsers(cmd)
	if err := c.Resolve(cmd); err != nil {
		return err
	}
	if err := o.checkValues(); err != nil {
		return cli.WithOrigins(cmd, err)
	}
	if doubt := doubtOfReserve(o.diskReserve); doubt != "" {
		c.Warn("%s", doubt)
	}
	err := o.completeTogether()
	if err == nil {
		_, err = o.openCertificate(hclog.NewNullLogger())
	}
	if err != nil {
		c.Warn("a node would not start here with only these settings: %v", cli.WithOrigins(cmd, err))
	}
	return nil
}
