package harness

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

	"github.com/fastqueue/fastqueue/systemtest/torture/nodes"
)

const PostgresPassword = "sesame-4711"

// Postgres is a PostgreSQL server on loopback, with the superuser shop.
type Postgres struct {
	t                 testing.TB
	Bin, dir, Address string
	owner             *syscall.Credential // nil: this user
	process           *nodes.Process
}

func StartPostgres(t testing.TB) *Postgres {
	t.Helper()
	initdb, err := exec.LookPath("initdb")
	if found, _ := filepath.Glob("/usr/lib/postgresql/*/bin/initdb"); len(found) > 0 {
		initdb, err = found[len(found)-1], nil
	}
	if err != nil {
		t.Fatal("PostgreSQL is missing: `CHECK_INSTALL=1 scripts/check.sh relay` installs it")
	}
	p := &Postgres{t: t, Bin: filepath.Dir(initdb)}
	p.Address, err = nodes.FreeAddress()
	Must(t, err)
	p.dir, err = os.MkdirTemp("", "fastqueue-postgres-") // another user cannot enter t.TempDir
	Must(t, err)
	t.Cleanup(func() {
		if p.process != nil {
			Must(t, p.process.Signal(syscall.SIGQUIT))
			_, err := p.process.Wait(context.Background())
			Must(t, err)
		}
		Must(t, os.RemoveAll(p.dir))
	})
	if os.Geteuid() == 0 { // PostgreSQL does not run as root
		nobody, err := user.Lookup("nobody")
		Must(t, err)
		uid, _ := strconv.Atoi(nobody.Uid)
		gid, _ := strconv.Atoi(nobody.Gid)
		p.owner = &syscall.Credential{Uid: uint32(uid), Gid: uint32(gid)}
		Must(t, os.Chown(p.dir, uid, gid))
	}
	Must(t, os.WriteFile(filepath.Join(p.dir, "password"), []byte(PostgresPassword), 0o644))
	if out, err := p.command("initdb", "-D", "data", "-U", "shop", "--pwfile", "password", "-A", "scram-sha-256", "-E", "UTF8", "--no-locale", "--no-sync").CombinedOutput(); err != nil {
		t.Fatalf("initdb: %v\n%s", err, out)
	}
	p.Start()
	return p
}

func (p *Postgres) command(name string, args ...string) *exec.Cmd {
	cmd := exec.Command(filepath.Join(p.Bin, name), args...)
	if cmd.Dir, cmd.SysProcAttr = p.dir, nodes.DiesWithParent(); p.owner != nil && cmd.SysProcAttr != nil {
		cmd.SysProcAttr.Credential = p.owner
	}
	return cmd
}

// Start starts the server until it accepts connections. After a kill, it exits as long as one of its old processes runs.
func (p *Postgres) Start() {
	p.t.Helper()
	host, port, err := net.SplitHostPort(p.Address)
	Must(p.t, err)
	Must(p.t, nodes.Until(p.t.Context(), Patience, "PostgreSQL is ready", func() (err error) {
		if p.process == nil || p.process.Exited() {
			cmd := p.command("postgres", "-D", "data", "-h", host, "-p", port, "-k", "", "-c", "dynamic_shared_memory_type=mmap")
			if p.process, err = nodes.StartProcess("postgres", cmd, filepath.Join(p.dir, "log"), nil); err != nil {
				return nodes.Permanent(err)
			}
		}
		conn, err := pgx.Connect(p.t.Context(), p.URL())
		if err != nil {
			return errors.Join(err, errors.New(Tail(p.process.Output(), 1000)))
		}
		return conn.Close(p.t.Context())
	}))
}

func (p *Postgres) Kill() { Must(p.t, p.process.Kill()) }

func (p *Postgres) URL() string { return p.URLOf("shop:"+PostgresPassword, "postgres") }

func (p *Postgres) URLOf(user, database string) string {
	return "postgres://" + user + "@" + p.Address + "/" + database + "?sslmode=disable"
}

// Connect returns a connection that lasts until the end of the test.
func (p *Postgres) Connect() *pgx.Conn {
	p.t.Helper()
	conn, err := pgx.Connect(p.t.Context(), p.URL())
	Must(p.t, err)
	p.t.Cleanup(func() { _ = conn.Close(context.Background()) })
	return conn
}

// Exec runs statements on a new connection, and returns the first value of the last result.
func (p *Postgres) Exec(sql string) (value string) {
	p.t.Helper()
	conn := p.Connect()
	defer conn.Close(p.t.Context())
	results, err := conn.PgConn().Exec(p.t.Context(), sql).ReadAll()
	Must(p.t, err)
	if rows := results[len(results)-1].Rows; len(rows) > 0 {
		value = string(rows[0][0])
	}
	return value
}

// Await waits until a query returns a value.
func (p *Postgres) Await(sql, want string) {
	p.t.Helper()
	conn := p.Connect()
	defer conn.Close(p.t.Context())
	Must(p.t, nodes.Until(p.t.Context(), Patience, sql+" returns "+want, func() error {
		var got string
		if err := conn.QueryRow(p.t.Context(), "SELECT coalesce(("+sql+")::text, '')").Scan(&got); err != nil || got == want {
			return err
		}
		return errors.New("it returns " + got)
	}))
}

// CreateOutbox creates a table with the SQL that the relay prints.
func (p *Postgres) CreateOutbox(flags ...string) {
	p.t.Helper()
	binary, err := buildProgram()
	Must(p.t, err)
	schema, err := exec.Command(binary, append([]string{"relay", "--print-schema"}, flags...)...).Output()
	Must(p.t, err)
	p.Exec(string(schema))
}
