//go:build system

package systemtest

import (
	"context"
	"errors"
	"net"
	"os"
	"os/exec"
	"os/user"
	"path/filepath"
	"strconv"
	"syscall"
	"testing"

	"github.com/jackc/pgx/v5"

	"github.com/fastqueue/fastqueue/cmd/torture/nodes"
)

const postgresPassword = "sesame-4711"

// postgres is a PostgreSQL server on loopback, with the superuser shop.
type postgres struct {
	t                 testing.TB
	bin, dir, address string
	owner             *syscall.Credential // nil: this user
	process           *nodes.Process
}

func startPostgres(t testing.TB) *postgres {
	t.Helper()
	initdb, err := exec.LookPath("initdb")
	if found, _ := filepath.Glob("/usr/lib/postgresql/*/bin/initdb"); len(found) > 0 {
		initdb, err = found[len(found)-1], nil
	}
	if err != nil {
		t.Fatal("PostgreSQL is missing: `scripts/check.sh relay` installs it")
	}
	p := &postgres{t: t, bin: filepath.Dir(initdb)}
	p.address, err = nodes.FreeAddress()
	must(t, err)
	p.dir, err = os.MkdirTemp("", "fastqueue-postgres-") // another user cannot enter t.TempDir
	must(t, err)
	t.Cleanup(func() {
		if p.process != nil {
			must(t, p.process.Signal(syscall.SIGQUIT))
			_, err := p.process.Wait(context.Background())
			must(t, err)
		}
		must(t, os.RemoveAll(p.dir))
	})
	if os.Geteuid() == 0 { // PostgreSQL does not run as root
		nobody, err := user.Lookup("nobody")
		must(t, err)
		uid, _ := strconv.Atoi(nobody.Uid)
		gid, _ := strconv.Atoi(nobody.Gid)
		p.owner = &syscall.Credential{Uid: uint32(uid), Gid: uint32(gid)}
		must(t, os.Chown(p.dir, uid, gid))
	}
	must(t, os.WriteFile(filepath.Join(p.dir, "password"), []byte(postgresPassword), 0o644))
	if out, err := p.command("initdb", "-D", "data", "-U", "shop", "--pwfile", "password", "-A", "scram-sha-256", "-E", "UTF8", "--no-locale", "--no-sync").CombinedOutput(); err != nil {
		t.Fatalf("initdb: %v\n%s", err, out)
	}
	p.start()
	return p
}

func (p *postgres) command(name string, args ...string) *exec.Cmd {
	cmd := exec.Command(filepath.Join(p.bin, name), args...)
	if cmd.Dir, cmd.SysProcAttr = p.dir, nodes.DiesWithParent(); p.owner != nil && cmd.SysProcAttr != nil {
		cmd.SysProcAttr.Credential = p.owner
	}
	return cmd
}

// start starts the server until it accepts connections. After a kill, it exits as long as one of its old processes runs.
func (p *postgres) start() {
	p.t.Helper()
	host, port, err := net.SplitHostPort(p.address)
	must(p.t, err)
	must(p.t, nodes.Until(p.t.Context(), patience, "PostgreSQL is ready", func() (err error) {
		if p.process == nil || p.process.Exited() {
			cmd := p.command("postgres", "-D", "data", "-h", host, "-p", port, "-k", "", "-c", "dynamic_shared_memory_type=mmap")
			if p.process, err = nodes.StartProcess("postgres", cmd, filepath.Join(p.dir, "log"), nil); err != nil {
				return nodes.Permanent(err)
			}
		}
		conn, err := pgx.Connect(p.t.Context(), p.url())
		if err != nil {
			return errors.Join(err, errors.New(tail(p.process.Output(), 1000)))
		}
		return conn.Close(p.t.Context())
	}))
}

func (p *postgres) kill() { must(p.t, p.process.Kill()) }

func (p *postgres) url() string { return p.urlOf("shop:"+postgresPassword, "postgres") }

func (p *postgres) urlOf(user, database string) string {
	return "postgres://" + user + "@" + p.address + "/" + database + "?sslmode=disable"
}

// connect returns a connection that lasts until the end of the test.
func (p *postgres) connect() *pgx.Conn {
	p.t.Helper()
	conn, err := pgx.Connect(p.t.Context(), p.url())
	must(p.t, err)
	p.t.Cleanup(func() { _ = conn.Close(context.Background()) })
	return conn
}

// exec runs statements on a new connection, and returns the first value of the last result.
func (p *postgres) exec(sql string) (value string) {
	p.t.Helper()
	conn := p.connect()
	defer conn.Close(p.t.Context())
	results, err := conn.PgConn().Exec(p.t.Context(), sql).ReadAll()
	must(p.t, err)
	if rows := results[len(results)-1].Rows; len(rows) > 0 {
		value = string(rows[0][0])
	}
	return value
}

// await waits until a query returns a value.
func (p *postgres) await(sql, want string) {
	p.t.Helper()
	conn := p.connect()
	defer conn.Close(p.t.Context())
	must(p.t, nodes.Until(p.t.Context(), patience, sql+" returns "+want, func() error {
		var got string
		if err := conn.QueryRow(p.t.Context(), "SELECT coalesce(("+sql+")::text, '')").Scan(&got); err != nil || got == want {
			return err
		}
		return errors.New("it returns " + got)
	}))
}

// createOutbox creates a table with the SQL that the relay prints.
func (p *postgres) createOutbox(flags ...string) {
	p.t.Helper()
	binary, err := program()
	must(p.t, err)
	schema, err := exec.Command(binary, append([]string{"relay", "--print-schema"}, flags...)...).Output()
	must(p.t, err)
	p.exec(string(schema))
}
