package node

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/spf13/cobra"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/cluster"
	"github.com/fastqueue/fastqueue/cluster/transport"
	"github.com/fastqueue/fastqueue/cmd/fastqueue/cli"
	"github.com/fastqueue/fastqueue/cmd/fastqueue/relay"
)

func NewServeCommand() *cobra.Command {
	var o Options
	var outbox relay.Embedded
	c := &cobra.Command{
		Use:   "serve",
		Short: "Run a node",
		Long: `Run a node.

If --data-dir is empty, the node starts a new cluster, and you can add other nodes with "fastqueue join". To start several nodes
with the same command, use --peers. If --data-dir has the data of a node, that node continues.

Only admins can create users, and they choose the rights of each. If the node listens only on loopback addresses, which is the
default, all clients on this machine can also create users, who get only the queues that such users create. With
--registration open, every client can do this, and with --registration closed, none.

Other machines need HTTPS, so give the node a certificate with --tls-cert and --tls-key. It can be renewed without a restart.
Use --plain-http only if a load balancer or a service mesh encrypts.`,
		Example: `  # one node on this machine, data in ./fastqueue-data
  fastqueue serve

  # the same command on each of three machines, with its own addresses
  FASTQUEUE_JOIN_TOKEN=... fastqueue serve --peers n1:9081,n2:9081,n3:9081 --tls-cert tls.pem --tls-key tls.key \
      --http-addr 0.0.0.0:9080 --advertise-http n1:9080 --cluster-addr 0.0.0.0:9081 --advertise-cluster n1:9081`,
		Args: cobra.NoArgs,
		RunE: func(c *cobra.Command, _ []string) error { return serve(c.Context(), o, &outbox) },
	}
	o.AddFlags(c.Flags())
	outbox.AddFlags(c.Flags(), "URL of a PostgreSQL database whose outbox this node relays; only for tests, with --test-clock")
	return c
}

func serve(ctx context.Context, o Options, outbox *relay.Embedded) error {
	cli.IgnoreHangup()
	if err := cmp.Or(o.Complete(), outbox.Check()); err != nil {
		return cli.Usage(err)
	}
	if outbox.IsWanted() && !o.testClock {
		return cli.Usage(errors.New(`--postgres is only for a test node with --test-clock: run "fastqueue relay" beside a cluster`))
	}
	if outbox.IsWanted() {
		o.outbox = outbox
	}
	o.joinToken = cli.SecretOfVariable(cli.JoinTokenVariable)
	d, err := Open(ctx, o)
	if err != nil {
		return cli.UnlessStopped(ctx, err)
	}
	if !outbox.IsWanted() {
		return d.serve(ctx, d.Start, d.greet)
	}
	stopRelay := func() {}
	defer func() { stopRelay() }()
	return d.serve(ctx, func(ctx context.Context) error {
		if err := d.Start(ctx); err != nil {
			return err
		}
		api, err := d.connectAsAdmin()
		if err == nil {
			stopRelay = outbox.Start(api, d.log.Named("relay"))
		}
		return err
	}, d.greet)
}

// connectAsAdmin returns a client of this node, with the password that the node was started with.
func (d *Daemon) connectAsAdmin() (*client.Client, error) {
	password := cli.SecretOfVariable(cli.AdminVariable)
	if password == "" {
		var err error
		if password, err = cli.SecretOf("--postgres", filepath.Join(d.options.dataDir, cli.AdminPasswordFile)); err != nil {
			return nil, err
		}
	}
	return client.New(client.Config{URLs: []string{"http://" + cli.Dialable(d.options.httpAddr)}, Username: cli.AdminName, Password: password, APIDefaults: true})
}

// Start starts a member again, or creates or joins a cluster with a new one.
func (d *Daemon) Start(ctx context.Context) error {
	switch {
	case d.member:
		err := d.Node.Start()
		if err == nil && len(d.options.peers) > 1 && len(d.Node.Cluster().Members) == 1 {
			d.log.Warn("this node is the only member of its cluster, and --peers does not make it join another one; " +
				"to join, stop it and empty its data directory, which deletes its messages. After a restore, keep it and start the other nodes")
		}
		return err
	case len(d.options.peers) > 0:
		return d.joinOrFound(ctx)
	case d.options.standby:
		return cli.Usage(cluster.ErrStandbyFirst)
	}
	f, err := founding(d.options.dataDir)
	if err != nil {
		return err
	}
	return d.Node.Bootstrap(f)
}

func (d *Daemon) joinOrFound(ctx context.Context) error {
	token := cli.SecretOfVariable(cli.JoinTokenVariable)
	if token == "" {
		return cli.Usage(fmt.Errorf("--peers needs a join token in %s, the same on all nodes: create one with openssl rand -base64 32", cli.JoinTokenVariable))
	}
	if err := CheckGivenSecrets(); err != nil {
		return err
	}
	return d.Node.JoinOrBootstrap(ctx, token, func() (cluster.BootstrapOptions, error) { return founding(d.options.dataDir) })
}

// greet prints how to use the node, unless a program reads its output.
func (d *Daemon) greet() {
	if d.options.standby {
		d.greetJoined()
		return
	}
	if d.options.logsJSON() {
		return
	}
	password := "chosen earlier; the first node may have it in its data directory"
	if path := filepath.Join(d.options.dataDir, cli.AdminPasswordFile); cli.FileExists(path) {
		password = "in " + path
	}
	_, registration := d.options.registrationHere()
	fmt.Fprintf(cli.BufferedStdout, `FastQueue is running. To send and receive a message, open another terminal in this directory:

%s
  console         %s/console, log in with the user below
  API             %s/v1
  other machines  %s
  user            %s, password %s
  registration    %s
  add a node      %s

`, d.firstCommands(), d.options.APIURL(), d.options.APIURL(), d.options.encryptionHere(), cli.AdminName, password, registration, d.joinLine())
}

// firstCommands returns the commands that send and receive a first message.
func (d *Daemon) firstCommands() string {
	var flags, login string
	url := d.options.APIURL()
	if local := "http://" + cli.Dialable(d.options.httpAddr); cli.IsLocalNode(local, d.options.httpAddr) {
		url = local
	}
	if url != cli.DefaultURL {
		flags += " --url " + url
	}
	if !(&cli.Connection{URLs: []string{url}, DataDir: d.options.dataDir}).HasLocalAdmin() {
		login = fmt.Sprintf("  %s auth login %s%s\n", Program(), cli.AdminName, flags)
	} else if d.options.dataDir != cli.DefaultDataDir {
		flags += " --data-dir " + cli.ShellWord(d.options.dataDir)
	}
	return fmt.Sprintf("%s  %s send jobs hello --create%[3]s\n  %[2]s receive jobs --delete%[3]s\n", login, Program(), flags)
}

func NewJoinCommand() *cobra.Command {
	var o Options
	var token, tokenFile string
	c := &cobra.Command{
		Use:   "join TARGET...",
		Short: "Run a node that joins an existing cluster",
		Long: `Run a node that joins an existing cluster. TARGET is the cluster address of a member.

The node needs a join token, but never sends it. It copies the data of the cluster, prints "joined" when it is a voter, and
then accepts requests. If --data-dir has the data of a node, that node continues.

With --standby, the node keeps a copy at a second site. It never votes, so writes do not wait for it, and it serves no clients.
After the loss of the voters, stop it and give its data directory to "fastqueue restore".`,
		Example: `  # a second node on the same machine
  fastqueue join 127.0.0.1:9081 --token-file fastqueue-data/join-token \
      --data-dir fastqueue-data-2 --http-addr 127.0.0.1:9180 --cluster-addr 127.0.0.1:9181

  # on another machine
  FASTQUEUE_JOIN_TOKEN=... fastqueue join n1:9081 --http-addr 10.0.0.2:9080 --cluster-addr 10.0.0.2:9081 \
      --tls-cert tls.pem --tls-key tls.key

  # a standby at another site
  FASTQUEUE_JOIN_TOKEN=... fastqueue join n1:9081 n2:9081 n3:9081 --standby --cluster-addr 10.8.0.2:9081`,
		Args: cobra.MinimumNArgs(1),
		RunE: func(c *cobra.Command, targets []string) error {
			return join(c.Context(), o, targets, token, tokenFile)
		},
	}
	o.AddFlags(c.Flags())
	c.Flags().StringVar(&token, "token", "", "join token; visible in the process list, so prefer --token-file")
	c.Flags().StringVar(&tokenFile, "token-file", "", "file with the join token (default: the token in $"+cli.JoinTokenVariable+")")
	return c
}

func join(ctx context.Context, o Options, targets []string, token, tokenFile string) error {
	cli.IgnoreHangup()
	if err := o.Complete(); err != nil {
		return cli.Usage(err)
	}
	if err := checkAddresses("TARGET", targets); err != nil {
		return cli.Usage(err)
	}
	token, tokenErr := joinToken(token, tokenFile)
	if tokenErr == nil {
		if _, err := transport.JoinKey(token); err != nil {
			return cli.Usage(err)
		}
	}
	o.peers, o.joinToken = targets, token
	d, err := Open(ctx, o)
	if err != nil {
		return cli.UnlessStopped(ctx, err)
	}
	start := func(ctx context.Context) error { return d.become(ctx, targets, token, tokenErr) }
	return d.serve(ctx, start, d.greetJoined)
}

func (d *Daemon) greetJoined() {
	line := fmt.Sprintf("joined: %s is now a voter of the cluster, with the API at %s/v1", d.Node.Name(), d.options.APIURL())
	if d.options.standby {
		line = fmt.Sprintf("joined: %s is now a standby of the cluster and has caught up, with its metrics at %s/metrics", d.Node.Name(), d.options.APIURL())
	}
	if d.options.logsJSON() { // the log of a container has both streams
		hclog.New(&hclog.LoggerOptions{Name: d.log.Name(), JSONFormat: true, Output: cli.BufferedStdout}).Info(line)
		return
	}
	fmt.Fprintln(cli.BufferedStdout, line)
}

// become starts a member again, or joins the cluster of the targets. A member needs no token, but
// with one it checks that the targets belong to its cluster.
func (d *Daemon) become(ctx context.Context, targets []string, token string, tokenErr error) error {
	if !d.member {
		if tokenErr != nil {
			return tokenErr
		}
		return d.joinPatiently(ctx, targets, token)
	}
	if tokenErr == nil {
		if err := d.Node.CheckCluster(ctx, targets, token); err != nil {
			return err
		}
	}
	return d.Node.Start()
}

// joinPatience is how long "join" waits for a target that may be starting.
const joinPatience = 10 * time.Second

// joinPatiently repeats a join, because a node that is starting does not listen yet, or knows no token.
func (d *Daemon) joinPatiently(ctx context.Context, targets []string, token string) error {
	giveUp := time.Now().Add(joinPatience)
	for attempt := 1; ; attempt++ {
		err := d.Node.Join(ctx, targets, token)
		mayBeStarting := errors.Is(err, transport.ErrUnreachable) || errors.Is(err, transport.ErrWrongToken)
		if !mayBeStarting || time.Now().After(giveUp) {
			return err
		}
		if attempt == 1 {
			d.log.Warn("cannot join; trying again in case the target is starting", "for", joinPatience, "error", err)
		}
		select {
		case <-time.After(time.Second / 2):
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}
