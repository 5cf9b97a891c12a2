//go:build system

package relay

import (
	"net"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/systemtest/fixture"
	"github.com/fastqueue/fastqueue/systemtest/harness"
)

// TestSystemRelayNestJSGuide builds and runs the NestJS and Next.js projects of docs/app-express.md.
func TestSystemRelayNestJSGuide(t *testing.T) {
	t.Parallel()
	dir := installProject(t, "nestjs")
	t.Run("NestJS", func(t *testing.T) { followNestJS(t, openGuideProject(t, dir)) })
	t.Run("Next.js", func(t *testing.T) { followNextJS(t, openGuideProject(t, dir)) })
}

func followNestJS(t *testing.T, p *guideProject) {
	db := harness.StartPostgres(t)
	p.Env = append(p.Env, "DATABASE_URL="+db.URL(), "PATH="+db.Bin+":"+os.Getenv("PATH"))
	p.write("src/jobs.ts", "src/reminders.service.ts", "src/orders.controller.ts", "src/main.ts", "src/orders.test.ts")
	p.run("node_modules/.bin/tsc -p tsconfig.nest.json && node --test dist/orders.test.js")
	p.run(`psql "$DATABASE_URL" -c "CREATE TABLE orders (id serial, paid bool); CREATE TABLE mails (order_id int PRIMARY KEY)"`)
	p.run(`node_modules/.bin/fastqueue relay --print-schema | psql "$DATABASE_URL"`)
	p.start("relay", `node_modules/.bin/fastqueue relay --postgres "$DATABASE_URL" --allow-cancel`)
	server := p.start("server", "node dist/main.js")
	server.Says("working on")

	p.Compare(p.post("/orders", ""), `{"id":1}`)
	p.Compare(p.post("/orders", ""), `{"id":2}`)
	p.post("/orders/1/payment", "")
	db.Await(countRows, "0")
	p.Compare(p.withJobs(`console.log((await remind.job(1).status()).state, (await remind.job(2).status()).state)`), "cancelled delayed")

	// The job waits for a lock in its first statement, so the second one runs after SIGTERM.
	locker := db.Connect()
	_, err := locker.Exec(t.Context(), "BEGIN; LOCK TABLE orders")
	must(t, err)
	p.run("node_modules/.bin/fastqueue return shop.remind --key 2")
	db.Await("SELECT count(*) FROM pg_locks WHERE NOT granted", "1")
	server.MustSignal(syscall.SIGTERM)
	server.Says("stopping: waiting")
	time.Sleep(time.Second) // a server that does not wait for its job closes the database meanwhile
	_, err = locker.Exec(t.Context(), "COMMIT")
	must(t, err)
	if code := server.MustWait(); code != 0 {
		t.Errorf("exit code %d after SIGTERM", code)
	}
	p.Compare(db.Exec("SELECT string_agg(order_id::text, ' ') FROM mails"), "2")
	p.Compare(p.withJobs(`const { state, errors } = await remind.job(2).status(); console.log(state, errors)`), "done []")
}

func followNextJS(t *testing.T, p *guideProject) {
	p.run("rm -rf src dist")
	p.write("src/jobs.ts", "src/app/reminders/route.ts", "worker.mts")
	p.Env = append(p.Env, "NEXT_TELEMETRY_DISABLED=1")
	p.run("env -u FASTQUEUE_URL -u FASTQUEUE_API_KEY node_modules/.bin/next build")
	p.start("server", `node_modules/.bin/next start --hostname "$HOST"`).Says("Ready")
	p.post("/reminders", `{"orderId": 7}`)

	worker := p.start("worker", "node --import tsx worker.mts")
	worker.Says("reminder for order 7")
	worker.MustSignal(syscall.SIGTERM)
	if code := worker.MustWait(); code != 0 {
		t.Errorf("exit code %d after SIGTERM", code)
	}
}

// guideProject is a folder with the TypeScript files of docs/app-express.md and testdata/nestjs_files, and a node.
type guideProject struct {
	*harness.Reader
	dir, address string
	// blocks has each file under its name.
	blocks map[string]string
}

func openGuideProject(t *testing.T, dir string) *guideProject {
	p := &guideProject{harness.NewReader(t), dir, fixture.FreeAddress(t), map[string]string{}}
	host, port, err := net.SplitHostPort(p.address)
	must(t, err)
	p.Env = append(p.Env, "HOST="+host, "PORT="+port)
	add := func(text string) { p.blocks[strings.Fields(text)[1]] = text } // each file begins with a comment that names it
	for _, block := range harness.BlocksOf(t, "docs/app-express.md") {
		if block.Language == "ts" {
			add(block.Text)
		}
	}
	for _, name := range []string{"orders.test.ts", "route.ts", "worker.mts"} {
		add(harness.ReadText(t, filepath.Join("testdata/nestjs_files", name)))
	}
	if len(p.blocks) != 7 {
		t.Fatalf("the page and testdata have %d files, and this test runs 7", len(p.blocks))
	}
	return p
}

func (p *guideProject) write(names ...string) {
	for _, name := range names {
		path := filepath.Join(p.dir, name)
		must(p.T, os.MkdirAll(filepath.Dir(path), 0o755))
		must(p.T, os.WriteFile(path, []byte(p.blocks[name]), 0o644))
	}
}

// run shows the output of a command that fails, because compilers print their errors there.
func (p *guideProject) run(line string) {
	p.T.Helper()
	p.Bash("cd '" + p.dir + "'\n{ " + line + "; } >&2")
}

func (p *guideProject) start(name, line string) *harness.Process {
	return harness.StartProcess(p.T, name, "bash", p.Env, []string{"-euc", "cd '" + p.dir + "'\nexec " + line})
}

func (p *guideProject) post(path, body string) string {
	return p.Bash("curl -fsS -m 60 -d '" + body + "' " + p.address + path)
}

// withJobs runs a script that can use the compiled job type remind, and returns its output.
func (p *guideProject) withJobs(script string) string {
	p.T.Helper()
	return p.Bash("cd '" + p.dir + `'; node --input-type=module -e 'import { remind } from "./dist/jobs.js"; ` + script + "'")
}
