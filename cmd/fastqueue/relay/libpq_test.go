package relay

import (
	"crypto/tls"
	"slices"
	"strings"
	"testing"

	"github.com/fastqueue/fastqueue/systemtest/fixture"
)

func TestLibpqParametersTakeEffect(t *testing.T) {
	t.Setenv("PGAPPNAME", "")
	d, err := ParseDatabase("postgres://shop@localhost/shop?sslmode=verify-full&ssl_min_protocol_version=TLSv1.3" +
		"&hostaddr=127.0.0.7&fallback_application_name=shop&search_path=billing&keepalives=1")
	if err != nil {
		t.Fatal(err)
	}
	if c := d.config.TLSConfig; c.MinVersion != tls.VersionTLS13 || c.ServerName != "localhost" {
		t.Errorf("TLS from version %x, for %s", c.MinVersion, c.ServerName)
	}
	if got, _ := d.config.LookupFunc(t.Context(), "localhost"); !slices.Equal(got, []string{"127.0.0.7"}) {
		t.Errorf("the addresses are %v", got)
	}
	if p := d.config.RuntimeParams; p["application_name"] != "shop" || p["search_path"] != "billing" || p["keepalives"] != "" {
		t.Errorf("the server gets %v", p)
	}
}

func TestVariablesOfPsqlCountLikeParameters(t *testing.T) {
	const url = "postgres://shop@localhost/shop?sslmode="
	for name, value := range map[string]string{
		"PGREQUIRESSL": "1", "PGGSSENCMODE": "require", "PGSSLCRL": "file", "PGSSLCRLDIR": "folder", "PGREQUIREPEER": "postgres",
	} {
		t.Run(name, func(t *testing.T) {
			t.Setenv(name, value)
			if _, err := ParseDatabase(url + "prefer"); err == nil || !strings.Contains(err.Error(), name) {
				t.Errorf("the error is %v", err)
			}
		})
	}
	for name, value := range map[string]string{
		"PGREQUIRESSL": "1", "PGGSSENCMODE": "require", "PGHOSTADDR": "127.0.0.7", "PGSSLMINPROTOCOLVERSION": "TLSv1.3",
	} {
		t.Setenv(name, value)
	}
	d, err := ParseDatabase(url + "require&gssencmode=disable")
	if err != nil {
		t.Fatal(err)
	}
	addresses, _ := d.config.LookupFunc(t.Context(), "localhost")
	if lowest := d.config.TLSConfig.MinVersion; lowest != tls.VersionTLS13 || !slices.Equal(addresses, []string{"127.0.0.7"}) {
		t.Errorf("TLS from version %x, at %v", lowest, addresses)
	}
}

func TestTLSParametersOfOtherDrivers(t *testing.T) {
	authority, withKey := fixture.Certificate(t)
	files := strings.NewReplacer("AUTHORITY", authority, "KEY", withKey)
	type protection struct{ isRequired, checksName, hasAuthority bool }
	for query, want := range map[string]protection{
		"sslaccept=strict":                                 {true, true, false},
		"sslaccept=strict&sslcert=AUTHORITY&":              {true, true, true},
		"sslmode=require&sslcert=AUTHORITY":                {true, false, true},
		"sslaccept=accept_invalid_certs&sslcert=AUTHORITY": {},
		"sslmode=no-verify&uselibpqcompat=true":            {true, false, false},
		"sslmode=require&sslcert=AUTHORITY&sslkey=KEY":     {true, false, false},
	} {
		d, err := ParseDatabase("postgres://shop@localhost/shop?" + files.Replace(query))
		if err != nil {
			t.Fatalf("%s: %v", query, err)
		}
		c := d.config.TLSConfig
		if got := (protection{len(d.config.Fallbacks) == 0, !c.InsecureSkipVerify, c.RootCAs != nil}); got != want {
			t.Errorf("%s gives %+v, want %+v", query, got, want)
		}
	}
}

// PgBouncer rejects a connection with any other parameter.
func TestURLOfPrismaSendsOnlyUsualParameters(t *testing.T) {
	d, err := ParseDatabase("postgres://shop@localhost/shop?connection_limit=5&pool_timeout=2&pgbouncer=true&schema=Shop" +
		"&max_connection_lifetime=600&max_idle_connection_lifetime=60&sslaccept=strict")
	if err != nil {
		t.Fatal(err)
	}
	for name := range d.config.RuntimeParams {
		if name != "application_name" && name != "client_encoding" {
			t.Errorf("the server gets %s", name)
		}
	}
}
