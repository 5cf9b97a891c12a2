package dev

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/fastqueue/fastqueue/cmd/fastqueue/cli"
	"github.com/fastqueue/fastqueue/cmd/fastqueue/node"
)

// keepRunning runs one node until ctx ends, and restarts it if it fails.
func (d *devCluster) keepRunning(ctx context.Context, i int) {
	for ctx.Err() == nil {
		err := d.runNode(ctx, i)
		if ctx.Err() != nil {
			return
		}
		if !d.ready.Load() {
			d.started <- fmt.Errorf("%s ended before the cluster was ready (%v): see its messages above", d.name(i), err)
			return
		}
		if !d.killed[i].Swap(false) {
			d.out.line(d.name(i), fmt.Sprintf("the process ended (%v) and restarts in %s", err, devRestart))
		}
		select {
		case <-time.After(devRestart):
		case <-ctx.Done():
		}
	}
}

func (d *devCluster) runNode(ctx context.Context, i int) error {
	var peers []string
	for j := range d.nodes {
		peers = append(peers, d.cluster(j))
	}
	path, err := os.Executable()
	if err != nil {
		return fmt.Errorf("path of this program: %w", err)
	}
	c := exec.CommandContext(ctx, path, "serve",
		"--node-name", d.name(i), "--data-dir", filepath.Join(d.dataDir, d.name(i)),
		"--http-addr", d.http(i), "--cluster-addr", d.cluster(i), "--peers", strings.Join(peers, ","),
		"--drain-time", "0s", "--log-level", d.logLevel, "--disk-reserve", d.reserve, "--config", os.DevNull)
	c.Env = append(foreignVariables(os.Environ()), cli.JoinTokenVariable+"="+d.token, cli.AdminVariable+"="+d.password)
	c.Cancel = func() error { return c.Process.Signal(syscall.SIGTERM) }
	c.WaitDelay = devStopLimit
	c.SysProcAttr = cli.ChildAttributes()
	output, err := c.StderrPipe()
	if err != nil {
		return fmt.Errorf("pipe: %w", err)
	}
	// The kernel ends the child when the thread that started it ends, so keep this thread.
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	if err := c.Start(); err != nil {
		return fmt.Errorf("start node: %w", err)
	}
	d.pids[i].Store(int64(c.Process.Pid))
	d.out.copy(d.name(i), output)
	return c.Wait()
}

// foreignVariables removes the variables of FastQueue, because the nodes have only the settings
// that dev gives them.
func foreignVariables(environment []string) []string {
	return slices.DeleteFunc(environment, func(entry string) bool { return strings.HasPrefix(entry, cli.VariablePrefix) })
}

// lineWriter prints the lines of several processes, with the name of the process in front.
type lineWriter struct {
	mu sync.Mutex
	w  io.Writer
}

func (l *lineWriter) copy(name string, r io.Reader) {
	lines := bufio.NewScanner(r)
	lines.Buffer(nil, 1<<20)
	for lines.Scan() {
		l.line(name, lines.Text())
	}
}

func (l *lineWriter) line(name, text string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	fmt.Fprintf(l.w, "%s | %s\n", name, text)
}

// greet prints how to use the cluster.
func (d *devCluster) greet(ctx context.Context) error {
	api, err := (&cli.Connection{URLs: []string{"http://" + d.http(0)}}).OpenAs(cli.AdminName, d.password)
	if err != nil {
		return err
	}
	defer api.Close()
	token, err := api.Token(ctx)
	if err != nil {
		return fmt.Errorf("log in as %s: %w; if the data directory has another password, set it in %s", cli.AdminName, err, cli.AdminVariable)
	}
	fmt.Printf("FastQueue is running on %d nodes, with the data in %s. Press Ctrl-C to stop it.\n\n", d.nodes, d.dataDir)
	for i := range d.nodes {
		fmt.Printf("  %s  http://%s/v1  process %d\n", d.name(i), d.http(i), d.pids[i].Load())
	}
	fmt.Printf("  user   %s, password %s\n\n", cli.AdminName, d.password)
	fmt.Printf("Open the console at http://%s/console and log in with this user.\n\n", d.http(0))
	if d.demo {
		fmt.Println("A small shop is running. Can you find out why payments.capture fails, and retry its jobs?")
		return nil
	}
	fmt.Print("In another terminal, in the same directory:\n\n")
	fmt.Print(d.quickStart(node.Program()))
	fmt.Printf("\nThe same with curl (the token expires after 15 minutes):\n\n")
	fmt.Printf("  TOKEN=%s\n", token)
	fmt.Printf("  curl -s http://%s/v1/queues -H \"Authorization: Bearer $TOKEN\" -d '{\"name\": \"jobs\"}'\n\n", d.http(0))
	return nil
}

// quickStart returns the commands that send and receive a first message.
func (d *devCluster) quickStart(program string) string {
	return fmt.Sprintf(`  export %s=%s
  export %s=%s FASTQUEUE_PASSWORD=%s
  %[6]s cluster status
  %[6]s send jobs hello --create
  %[6]s receive jobs --delete
`, cli.VariableName("url"), strings.Join(d.urls(), ","), cli.VariableName("username"), cli.AdminName, cli.ShellWord(d.password), program)
}
