package relay

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"strconv"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
)

// connectTimeout applies to each host of a URL without connect_timeout.
const connectTimeout = 5 * time.Second

// maxLifetime is the age at which the relay renews its connection. Prisma's max_connection_lifetime can lower it.
const maxLifetime = 5 * time.Minute

// Database is the address of a database with its credentials.
type Database struct {
	config        *pgx.ConnConfig
	lifetime      time.Duration // of a connection
	searchPathSQL string        // for each transaction, because PgBouncer rejects a search_path for the connection

	// Password is called for each connection, so that a password can rotate. nil means that of the URL or the PG variables.
	Password func() (string, error)
}

// IsURL reports whether a text is meant as the URL of a database.
func IsURL(text string) bool {
	return strings.HasPrefix(text, "postgres://") || strings.HasPrefix(text, "postgresql://")
}

// ParseDatabase reads a URL, and takes what it lacks from the PG variables. Errors never contain a part of the URL, because
// nobody can tell where the password is in a wrong one.
func ParseDatabase(url string) (*Database, error) {
	if !IsURL(url) {
		return nil, errors.New("the URL must begin with postgres:// or postgresql://, as in postgres://USER@HOST:5432/DATABASE")
	}
	// A part of such a password would become the host or the database, which errors show.
	_, rest, _ := strings.Cut(url, "://")
	if at := strings.LastIndexByte(rest, '@'); at >= 0 && strings.ContainsAny(rest[:at], "@/?") {
		return nil, errors.New("the URL is ambiguous: in names and passwords, write @ as %40, / as %2F and ? as %3F")
	}
	config, err := pgx.ParseConfig(withLibpqTLS(url))
	if file, ok := errors.AsType[*fs.PathError](err); ok {
		return nil, fmt.Errorf("a file that the URL or a PG variable names cannot be read: %w", file.Err)
	}
	if err != nil {
		return nil, errors.New("the URL or a PG variable is not valid: check the port and the parameters, and write % in a password as %25")
	}
	if err := applyLibpqParameters(&config.Config); err != nil {
		return nil, err
	}
	if config.ConnectTimeout == 0 {
		config.ConnectTimeout = connectTimeout
	}
	if config.RuntimeParams["application_name"] == "" {
		config.RuntimeParams["application_name"] = "fastqueue relay"
	}
	config.RuntimeParams["client_encoding"] = "UTF8"
	// A prepared statement would keep the plan for an empty table when a backlog grows.
	config.DefaultQueryExecMode = pgx.QueryExecModeExec
	d := &Database{config: config, lifetime: maxLifetime}
	if seconds, _ := strconv.ParseInt(take(&config.Config, "max_connection_lifetime"), 10, 32); seconds > 0 {
		d.lifetime = min(maxLifetime, time.Duration(seconds)*time.Second)
	}
	if schema := take(&config.Config, "schema"); schema != "" && schema != "public" && config.RuntimeParams["search_path"] == "" {
		d.searchPathSQL = "; SET LOCAL search_path = " + pgx.Identifier{schema}.Sanitize()
	}
	return d, nil
}

// open returns a connection on which the table has passed its check.
func (d *Database) open(ctx context.Context, table Table) (conn *pgx.Conn, err error) {
	ctx, cancel := context.WithTimeout(ctx, transactionTimeout)
	defer cancel()
	config := d.config.Copy()
	if d.Password != nil {
		if config.Password, err = d.Password(); err != nil {
			return nil, err
		}
	}
	if conn, err = pgx.ConnectConfig(ctx, config); err != nil {
		return nil, err
	}
	// Such a database stores any bytes. One row that is not UTF-8 would fail the query for its whole batch.
	if conn.PgConn().ParameterStatus("server_encoding") == "SQL_ASCII" {
		if _, err := conn.Exec(ctx, "SET client_encoding = 'SQL_ASCII'"); err != nil {
			return nil, errors.Join(err, conn.Close(ctx))
		}
	}
	if err := d.transact(ctx, conn, table, func(t transaction) error { return t.check(ctx) }); err != nil {
		return nil, errors.Join(err, conn.Close(ctx))
	}
	return conn, nil
}

// Error codes of PostgreSQL.
const (
	stateUntranslatable = "22P05"
	stateReadOnly       = "25006"
	stateNoPermission   = "42501"
	stateNoColumn       = "42703"
	stateNoTable        = "42P01"
)

// stateOf returns the error code of PostgreSQL, or nothing for other errors.
func stateOf(err error) string {
	if e, ok := errors.AsType[*pgconn.PgError](err); ok {
		return e.Code
	}
	return ""
}

// isSetupError reports whether an error has the class of wrong credentials, a missing database, or a wrong table.
func isSetupError(err error) bool {
	state := stateOf(err)
	return strings.HasPrefix(state, "28") || strings.HasPrefix(state, "3D") || strings.HasPrefix(state, "42")
}

// withAdvice adds what to do about an error of the database.
func withAdvice(err error) error {
	switch stateOf(err) {
	case stateNoTable:
		return fmt.Errorf("%w. Create the table with the SQL of `fastqueue relay --print-schema`, or give its name with --table", err)
	case stateNoColumn:
		return fmt.Errorf("%w. The table needs all columns of `fastqueue relay --print-schema`", err)
	case stateNoPermission:
		return fmt.Errorf("%w. The relay needs SELECT, UPDATE and DELETE on the table", err)
	case stateReadOnly:
		return fmt.Errorf("%w. Give the address of the primary, or add target_session_attrs=read-write to a URL with several hosts", err)
	}
	return err
}
