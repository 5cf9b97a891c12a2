package dev

import (
	"context"
	"fmt"

	"github.com/fastqueue/fastqueue/cmd/fastqueue/cli"
	"github.com/fastqueue/fastqueue/cmd/fastqueue/node"
)

// greet prints how to use the cluster.
func (d *devCluster) greet(ctx context.Context) error {
	api, err := d.connect()
	if err != nil {
		return err
	}
	defer api.Close()
	token, err := api.Token(ctx)
	if err != nil {
		return fmt.Errorf("log in as %s: %w; if the data directory has another password, set it in %s", cli.AdminName, err, cli.AdminVariable)
	}
	if err := d.storeKey(ctx, api); err != nil {
		return fmt.Errorf("create the API key %s: %w", keyName, err)
	}
	fmt.Printf("FastQueue is running on %d nodes, with the data in %s. Press Ctrl-C to stop it.\n\n", d.nodes, d.dataDir)
	for i := range d.nodes {
		fmt.Printf("  %s  http://%s/v1  process %d\n", d.name(i), d.http(i), d.pids[i].Load())
	}
	if i := d.nodes; d.standby {
		fmt.Printf("  %s, the standby, with its metrics at http://%s/metrics  process %d\n", d.name(i), d.http(i), d.pids[i].Load())
	}
	fmt.Printf("  user   %s, password %s\n\n", cli.AdminName, d.password)
	fmt.Printf("Open the console at http://%s/console and log in with this user.\n\n", d.http(0))
	fmt.Print(d.quickStart(node.Program(), token))
	if d.demo {
		fmt.Println("A small shop is running. Can you find out why payments.capture fails, and retry its jobs?")
		fmt.Println("The jobs in orders.checkout have steps, and some of them wait for your approval. Stop one to see its rollback.")
	}
	return nil
}

// quickStart returns the export line, and commands that use it. The line has only one address, so that curl can use it.
// It also has the password, because no API key can be an admin.
func (d *devCluster) quickStart(program, token string) string {
	return fmt.Sprintf(`Paste this line into another terminal. It works for the libraries, curl and the command line:

  export FASTQUEUE_URL=http://%s FASTQUEUE_API_KEY=%s FASTQUEUE_USERNAME=%s FASTQUEUE_PASSWORD=%s

Then try:

  %[5]s cluster status
  %[5]s send jobs hello --create
  %[5]s receive jobs --delete
  curl -s $FASTQUEUE_URL/v1/queues -H "X-API-Key: $FASTQUEUE_API_KEY"

To be the admin with curl for 15 minutes, send -H "Authorization: Bearer $TOKEN" instead:

  TOKEN=%[6]s

`, d.http(0), d.key, cli.AdminName, cli.ShellWord(d.password), program, token)
}
