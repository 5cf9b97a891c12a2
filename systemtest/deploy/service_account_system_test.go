//go:build system

package deploy

import (
	"crypto/tls"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/client/admin"
	"github.com/fastqueue/fastqueue/systemtest/fixture"
	"github.com/fastqueue/fastqueue/systemtest/harness"
	"github.com/fastqueue/fastqueue/systemtest/kubernetes"
)

// accounts is a node that trusts a real API server.
type accounts struct {
	*harness.Page
	k     *kubernetes.Cluster
	admin *client.Client
	token string // path of the workers' file
}

// TestSystemKubernetesServiceAccounts runs the commands for pods in docs/single-sign-on.md, and then a worker of each kind with its tokens.
func TestSystemKubernetesServiceAccounts(t *testing.T) {
	t.Parallel()
	k := kubernetes.Start(t)
	k.Kubectl("create", "serviceaccount", "node")
	c := harness.StartCluster(t, 1, "--kubernetes-url="+k.URL, "--kubernetes-credentials="+k.Credentials("node"))
	a := &accounts{Page: harness.OpenPageAt(t, "docs/single-sign-on.md#Give a pod access without an API key", c.Members[0]), k: k, admin: c.Client(0)}
	a.Env, a.token = append(a.Env, k.Env...), filepath.Join(a.Home, "token")
	printed, compared := "", 0
	for _, b := range a.Blocks {
		if b.Language == "sh" {
			printed = a.Bash("cd " + a.Home + "\n" + b.Text)
		} else {
			compared++
			a.Compare(printed, b.Text)
		}
	}
	if compared != 2 {
		t.Errorf("the page shows %d outputs, want 2", compared)
	}
	a.Refused(harness.ExitDenied, "rule of the issuer kubernetes", "send", "emails", "x", "--api-key-file", a.token)
	a.onlyReceives()
	a.producers()
	a.workers()
}

// Each of these programs prints the status of a send, replaces its token, and does it again with the same client.
const (
	pythonProducer = `
import os, sys, fastqueue
queue = fastqueue.Client().queue("emails")
for new in sys.argv[1:]:
    try:
        queue.send("x")
    except fastqueue.AuthError as error:
        print(error.status)
    open(os.environ["FASTQUEUE_API_KEY_FILE"], "w").write(new)
`
	nodeProducer = `
import { writeFileSync } from "node:fs";
import { Client } from "../../sdk/typescript/dist/index.js";
const queue = new Client().queue("emails");
for (const next of process.argv.slice(1)) {
  await queue.send("x").catch((error) => console.log(String(error.status)));
  writeFileSync(process.env.FASTQUEUE_API_KEY_FILE, next);
}`
)

// producers checks that the HTTP requests of the libraries follow the file: a wrong audience gets 401, and the right one 403. An empty
// file is being replaced, so the last token stays.
func (a *accounts) producers() {
	for _, program := range []string{"../../sdk/python/.venv/bin/python -c '" + pythonProducer, "node --input-type=module -e '" + nodeProducer} {
		a.rotate(a.issue("another"))
		if got := a.Bash("FASTQUEUE_API_KEY_FILE=" + a.token + " " + program + "' " + a.issue("fastqueue") + " '' ''"); got != "401\n403\n403" {
			a.T.Errorf("%s prints %q", program, got)
		}
	}
}

func (a *accounts) issue(audience string) string {
	return a.k.Token("mailer", "--namespace=shop", "--audience="+audience)
}

// rotate replaces the file in one step, as the kubelet does.
func (a *accounts) rotate(token string) { must(a.T, os.Rename(a.File("next", token), a.token)) }

// shortened returns a token that expires sooner, signed with the key of the test's API server. Its own last at least ten minutes.
func (a *accounts) shortened(text string, end time.Time) string {
	_, withKey := fixture.Certificate(a.T)
	pair, err := tls.LoadX509KeyPair(withKey, withKey)
	must(a.T, err)
	claims := jwt.MapClaims{}
	token, _, err := jwt.NewParser().ParseUnverified(text, claims)
	must(a.T, err)
	claims["exp"] = end.Unix()
	text, err = token.SignedString(pair.PrivateKey)
	must(a.T, err)
	return text
}

// onlyReceives tries what the rule does not allow, with the token of the file.
func (a *accounts) onlyReceives() {
	ctx := a.T.Context()
	_, err := a.admin.CreateQueue(ctx, "other", client.QueueSettings{})
	must(a.T, unlessCode(err, client.CodeQueueExists))
	for _, protocol := range []client.Protocol{client.OnlyHTTP, client.OnlyStream} {
		api, err := client.New(client.Config{URLs: []string{a.url()}, APIKeyFile: a.token, Protocol: protocol})
		must(a.T, err)
		defer api.Close()
		for what, err := range map[string]error{
			"send":           errorOf(api.Send(ctx, "emails", client.Message{Body: "x"})),
			"another queue":  api.Work(ctx, "other", client.WorkerOptions{}, nil),
			"create a queue": errorOf(api.CreateQueue(ctx, "new", client.QueueSettings{})),
			"delete a queue": api.DeleteQueue(ctx, "emails"),
			"list issuers":   errorOf(admin.New(api).Issuers(ctx)),
		} {
			if err == nil || unlessCode(err, client.CodeForbidden) != nil {
				a.T.Errorf("%s with protocol %d: %v, want forbidden", what, protocol, err)
			}
		}
	}
}

func (a *accounts) url() string { return a.Bash(`echo "$FASTQUEUE_URL"`) }

func errorOf[T any](_ T, err error) error { return err }

func unlessCode(err error, code string) error {
	if e, ok := errors.AsType[*client.Error](err); ok && e.Code == code {
		return nil
	}
	return err
}

// trust lets only one service account receive from the queues of the workers.
func (a *accounts) trust(account string) {
	_, err := admin.New(a.admin).SetIssuer(a.T.Context(), "kubernetes", admin.IssuerSettings{URL: a.k.URL, Audience: "fastqueue", Kubernetes: true,
		Rules: []admin.IssuerRule{{Claims: map[string]string{"sub": "system:serviceaccount:shop:" + account}, Can: []string{"receive emails*"}}}})
	must(a.T, err)
}

// workers runs the programs of systemtest/contract, each with a queue of its own.
func (a *accounts) workers() {
	t, ctx, goWorker := a.T, a.T.Context(), filepath.Join(a.Home, "goworker")
	a.Bash("go build -o " + goWorker + " ../contract/goworker")
	python := []string{"../../sdk/python/.venv/bin/python", "../../sdk/python/tests/contract_worker.py"}
	commands := map[string][]string{
		"emails.go":         {goWorker},
		"emails.go-http":    {"env", "WORKER_PROTOCOL=http", goWorker},
		"emails.exec":       {"env", "-C", "../contract", "sh", "testdata/exec_worker.sh", a.Binary, "true"},
		"emails.python":     append(python, "thread"),
		"emails.asyncio":    append(python, "async"),
		"emails.typescript": {"node", "../../sdk/typescript/test/contract-worker.mjs"},
	}
	env, running := append(a.Env, "FASTQUEUE_API_KEY_FILE="+a.token), map[string]*harness.Process{}
	start := func() {
		for queue, words := range commands { // two slots, and a lease of ten seconds that needs heartbeats
			running[queue] = harness.StartProcess(t, queue, words[0], env, append(words[1:], queue, "2", "10", "0", "0"))
		}
	}
	send := func(body string) {
		for queue := range commands {
			must(t, errorOf(a.admin.Send(ctx, queue, client.Message{Body: body})))
		}
	}
	left := func(want int64) {
		t.Helper()
		for queue := range commands {
			harness.Eventually(t, queue+" has finished its jobs", func() error {
				q, err := a.admin.Queue(ctx, queue)
				if err == nil && q.MessageCount != want {
					err = fmt.Errorf("%d messages, want %d", q.MessageCount, want)
				}
				return err
			})
		}
	}
	stop := func(reason, job string) {
		t.Helper()
		for queue, w := range running {
			if w.MustWait() == 0 || !strings.Contains(w.Output(), reason) || strings.Contains(w.Output(), "begin "+job) {
				t.Errorf("%s must fail with %q, and not begin the job %s", queue, reason, job)
			}
		}
	}
	a.trust("mailer")
	for queue := range commands {
		must(t, errorOf(a.admin.CreateQueue(ctx, queue, client.QueueSettings{})))
	}

	released := filepath.Join(a.Home, "released")
	send("long wait " + released)
	a.rotate(a.issue("another"))
	start()
	stop("audience", "long")

	// The first token expires under a running job.
	end := time.Now().Add(25 * time.Second)
	first := a.File("first", a.shortened(a.issue("fastqueue"), end))
	a.rotate(harness.ReadText(t, first))
	start()
	for _, w := range running {
		w.Says("begin long")
	}
	a.rotate(a.issue("fastqueue"))
	harness.EventuallyWithin(t, 2*harness.Patience, "the first token has expired", func() error {
		if got := a.Shell.Run("", "auth", "rights", "--api-key-file", first); !strings.Contains(got.Stderr, "token_expired") {
			time.Sleep(time.Second) // between two processes
			return errors.New(got.Stdout + got.Stderr)
		}
		return nil
	})
	send("short ok")
	left(1)
	a.File("released", "")
	left(0)
	for queue, w := range running {
		if output := w.Output(); w.Exited() || strings.Count(output, "begin ") != 2 || strings.Contains(output, "told ") {
			t.Errorf("%s must go on, and run each job once", queue)
		} else if strings.Contains(output, "expired") {
			t.Errorf("%s warns of a token that was replaced in time", queue)
		}
	}
	a.onlyReceives()

	a.trust("another")
	send("late ok")
	stop("rule", "late")
	left(1)

	// Without a new token, a worker stops and says why.
	a.trust("mailer")
	a.rotate(a.shortened(a.issue("fastqueue"), time.Now().Add(8*time.Second)))
	start()
	stop("expired", "none")
}

// TestSystemKubernetesIssuerInTheChart checks that the pods get a token only if an issuer needs it.
func TestSystemKubernetesIssuerInTheChart(t *testing.T) {
	t.Parallel()
	for values, want := range map[string]bool{
		"config.queues[0].name=a": false, "config.issuers[0].login=true": false, "config.issuers[0].kubernetes=false": false,
		"config.issuers[0].login=true,config.issuers[1].kubernetes=true": true, "mountServiceAccountToken=true": true,
	} {
		stdout, stderr, code := harness.RunProgram(t, "helm", []string{"KUBECONFIG=" + filepath.Join(t.TempDir(), "none")}, "",
			"template", chart, "--set", values)
		if got := strings.Contains(stdout, "automountServiceAccountToken: true"); got != want || code != 0 {
			t.Errorf("with %s, a pod has a token: %t\n%s", values, got, stderr)
		}
	}
}
