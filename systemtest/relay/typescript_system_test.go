//go:build system

package relay

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/fastqueue/fastqueue/systemtest/harness"
)

// TestSystemRelayTypeScriptDatabases compiles and runs testdata/databases, which uses the outbox
// with pg, Kysely, Drizzle, postgres.js, TypeORM and Prisma.
func TestSystemRelayTypeScriptDatabases(t *testing.T) {
	t.Parallel()
	db, dir := harness.StartPostgres(t), installProject(t, "databases")
	db.Exec("CREATE SCHEMA jobs")
	db.CreateOutbox("--table", "jobs.outbox")
	// Only migrations need Prisma's schema engine, which its command line would otherwise download.
	must(t, runInProject(dir, db.URL(), `PATH=$PWD/node_modules/.bin:$PATH
		CHECKPOINT_DISABLE=1 PRISMA_SCHEMA_ENGINE_BINARY=/bin/false prisma generate
		tsc
		node out/main.js`))
}

func transactionsInTypeScript(project string) transactionProgram {
	return func(_ *testing.T, databaseURL string) error {
		program, err := filepath.Abs("testdata/transactions.mjs")
		if err != nil {
			return err
		}
		return runInProject(project, databaseURL, "cp '"+program+"' . && node transactions.mjs")
	}
}

func runInProject(dir, databaseURL, script string) error {
	cmd := exec.Command("bash", "-euo", "pipefail", "-c", script)
	cmd.Dir, cmd.Env = dir, append(os.Environ(), "DATABASE_URL="+databaseURL)
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("%w\n%s", err, out)
	}
	return nil
}

// installProject returns a copy of a project in testdata, with its pinned packages, and this
// checkout's library and server.
func installProject(t *testing.T, name string) string {
	t.Helper()
	dir := t.TempDir()
	must(t, os.CopyFS(dir, os.DirFS(filepath.Join("testdata", name))))
	const script = `library=$PWD/../../sdk/typescript
		"$library/check.sh" install
		cd "$1"
		npm ci --prefer-offline --ignore-scripts --no-audit --no-fund
		mkdir node_modules/fastqueue
		cp -R "$library/package.json" "$library/dist" node_modules/fastqueue`
	if out, err := exec.Command("bash", "-euc", script, "install", dir).CombinedOutput(); err != nil {
		t.Fatalf("install: %v\n%s", err, out)
	}
	must(t, os.Symlink(harness.Program(t), filepath.Join(dir, "node_modules/.bin/fastqueue")))
	return dir
}
