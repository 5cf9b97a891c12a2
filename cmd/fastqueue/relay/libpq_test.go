package relay

import (
	"crypto/tls"
	"slices"
	"testing"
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

func TestURLOfPrisma(t *testing.T) {
	for schema, want := range map[string]string{"public": "", "Shop": `"Shop"`} {
		d, err := ParseDatabase("postgres://shop@localhost/shop?connection_limit=5&pool_timeout=2&pgbouncer=true&schema=" + schema)
		if err != nil {
			t.Fatal(err)
		}
		p := d.config.RuntimeParams
		if p["search_path"] != want || p["schema"]+p["connection_limit"]+p["pool_timeout"]+p["pgbouncer"] != "" {
			t.Errorf("with the schema %s, the server gets %v", schema, p)
		}
	}
}
