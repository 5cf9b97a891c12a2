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

func transactionsInTypeScript(t *testing.T, databaseURL string) error {
	dir := t.TempDir()
	if err := installPackages(dir, "express"); err != nil { // that project has pg
		return err
	}
	program, err := filepath.Abs("testdata/transactions.mjs")
	if err != nil {
		return err
	}
	return runInProject(dir, databaseURL, "cp '"+program+"' . && node transactions.mjs")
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
	must(t, installPackages(dir, name))
	must(t, os.Symlink(harness.Program(t), filepath.Join(dir, "node_modules/.bin/fastqueue")))
	return dir
}

func installPackages(dir, name string) error {
	if err := os.CopyFS(dir, os.DirFS(filepath.Join("testdata", name))); err != nil {
		return err
	}
	const script = `library=$PWD/../../sdk/typescript
		"$library/check.sh" install
		cd "$1"
		npm ci --prefer-offline --ignore-scripts --no-audit --no-fund
		mkdir node_modules/fastqueue
		cp -R "$library/package.json" "$library/dist" node_modules/fastqueue`
	if out, err := exec.Command("bash", "-euc", script, "install", dir).CombinedOutput(); err != nil {
		return fmt.Errorf("install: %w\n%s", err, out)
	}
	return nil
}
