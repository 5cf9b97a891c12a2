package relay

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
)

// ignoredParameters change neither the database that the relay uses nor the protection of its connection.
var ignoredParameters = []string{
	"gsslib", "gssdelegation", "load_balance_hosts", "sslcompression", "sslkeylogfile",
	"connection_limit", "pool_timeout", "socket_timeout", "pgbouncer", "statement_cache_size", "max_idle_connection_lifetime", // of Prisma
	"sslaccept", "uselibpqcompat", // withLibpqTLS has translated what they ask for
}

// variableParameters are those whose PG variables psql reads and pgx does not.
var variableParameters = []string{
	"gssencmode", "hostaddr", "requirepeer", "requiressl", "sslcrl", "sslcrldir", "ssl_min_protocol_version", "ssl_max_protocol_version",
}

// missingProtections are the parameters for a protection that pgx lacks, with the values that do not demand it.
var missingProtections = map[string][]string{
	"gssencmode": {"disable", "prefer"}, "requiressl": {"0"}, "requirepeer": nil, "sslcrl": nil, "sslcrldir": nil,
}

var tlsVersions = map[string]uint16{
	"": 0, "tlsv1": tls.VersionTLS10, "tlsv1.1": tls.VersionTLS11, "tlsv1.2": tls.VersionTLS12, "tlsv1.3": tls.VersionTLS13,
}

// withLibpqTLS translates the TLS parameters of Prisma and node-postgres. It appends those of libpq, because the last value counts.
func withLibpqTLS(url string) string {
	url = strings.TrimSuffix(url, "&")
	_, query, _ := strings.Cut(url, "?")
	given := map[string]string{}
	for pair := range strings.SplitSeq(query, "&") {
		name, value, _ := strings.Cut(pair, "=")
		given[name] = value
	}
	acceptsAll := given["sslaccept"] == "accept_invalid_certs"
	if given["sslaccept"] != "" && !acceptsAll && given["sslmode"] != "disable" {
		url += "&sslmode=verify-full"
	} else if given["sslmode"] == "no-verify" {
		url += "&sslmode=require&sslrootcert="
	}
	// Prisma's sslcert is the authority. pgx takes it for a client certificate, and fails if it finds no key.
	if _, err := pgx.ParseConfig(url); err != nil && given["sslcert"] != "" && given["sslkey"] == "" {
		url += "&sslcert="
		if !acceptsAll {
			url += "&sslrootcert=" + given["sslcert"]
		}
	}
	return url
}

// applyLibpqParameters handles the parameters that psql or Prisma knows and pgx does not. pgx would send them as settings to the server,
// which rejects the connection. Errors contain no values.
func applyLibpqParameters(c *pgconn.Config) error {
	for _, name := range ignoredParameters {
		take(c, name)
	}
	for _, name := range variableParameters {
		if _, isGiven := c.RuntimeParams[name]; !isGiven {
			c.RuntimeParams[name] = os.Getenv(variableOf(name))
		}
	}
	hosts := append([]*pgconn.FallbackConfig{{Host: c.Host, TLSConfig: c.TLSConfig}}, c.Fallbacks...)
	if !slices.ContainsFunc(hosts, func(h *pgconn.FallbackConfig) bool { return h.TLSConfig == nil }) {
		take(c, "requiressl") // sslmode already demands TLS
	}
	for name, harmless := range missingProtections {
		if value := take(c, name); value != "" && !slices.Contains(harmless, value) {
			return fmt.Errorf("the relay does not support the protection that %s or %s asks for: remove it, and use sslmode=verify-full", name, variableOf(name))
		}
	}
	if take(c, "sslidentity") != "" {
		return errors.New("the relay cannot read sslidentity: convert it with `openssl pkcs12`, and give sslcert and sslkey, and the authority as sslrootcert")
	}
	c.RuntimeParams["application_name"] = cmp.Or(c.RuntimeParams["application_name"], take(c, "fallback_application_name"))
	return cmp.Or(applyKeepalives(c), applyTLSVersions(c, hosts), applyHostAddress(c, hosts))
}

func variableOf(parameter string) string {
	return "PG" + strings.ToUpper(strings.ReplaceAll(parameter, "_", ""))
}

// take returns a parameter, and keeps it from the server.
func take(c *pgconn.Config, name string) string {
	defer delete(c.RuntimeParams, name)
	return c.RuntimeParams[name]
}

func applyKeepalives(c *pgconn.Config) (err error) {
	number := func(name, otherwise string) int {
		n, wrong := strconv.ParseInt(cmp.Or(take(c, name), otherwise), 10, 32)
		if wrong != nil {
			err = fmt.Errorf("%s must be a whole number", name)
		}
		return int(n)
	}
	dialer := net.Dialer{KeepAlive: -1, KeepAliveConfig: net.KeepAliveConfig{ // -1 applies only without Enable
		Enable:   number("keepalives", "1") != 0,
		Idle:     time.Duration(number("keepalives_idle", "0")) * time.Second,
		Interval: time.Duration(number("keepalives_interval", "0")) * time.Second,
		Count:    number("keepalives_count", "0"),
	}}
	dialer.Timeout = c.ConnectTimeout
	c.DialFunc = dialer.DialContext
	return err
}

func applyTLSVersions(c *pgconn.Config, hosts []*pgconn.FallbackConfig) error {
	lowest, knowsLowest := tlsVersions[strings.ToLower(take(c, "ssl_min_protocol_version"))]
	highest, knowsHighest := tlsVersions[strings.ToLower(take(c, "ssl_max_protocol_version"))]
	if !knowsLowest || !knowsHighest {
		return errors.New("ssl_min_protocol_version and ssl_max_protocol_version, or their PG variables, must be TLSv1, TLSv1.1, TLSv1.2 or TLSv1.3")
	}
	for _, h := range hosts {
		if h.TLSConfig != nil {
			h.TLSConfig.MinVersion, h.TLSConfig.MaxVersion = lowest, highest
		}
	}
	return nil
}

// applyHostAddress uses hostaddr instead of DNS. The certificate must still have the name of the host.
func applyHostAddress(c *pgconn.Config, hosts []*pgconn.FallbackConfig) error {
	address := take(c, "hostaddr")
	if address == "" {
		return nil
	}
	network, _ := pgconn.NetworkAddress(c.Host, c.Port)
	hasSeveral := slices.ContainsFunc(hosts, func(h *pgconn.FallbackConfig) bool { return h.Host != c.Host })
	if _, err := netip.ParseAddr(address); err != nil || network != "tcp" || hasSeveral {
		return errors.New("hostaddr or PGHOSTADDR must be one IP address for one host name: otherwise give the addresses as the hosts of the URL")
	}
	c.LookupFunc = func(context.Context, string) ([]string, error) { return []string{address}, nil }
	return nil
}
