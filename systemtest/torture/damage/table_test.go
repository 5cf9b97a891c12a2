package damage

import (
	"os"
	"path/filepath"
	"testing"
)

func TestFlipBitInTable(t *testing.T) {
	dir := t.TempDir()
	tables := filepath.Join(dir, "state", "g-00000001")
	if err := os.MkdirAll(tables, 0o700); err != nil {
		t.Fatal(err)
	}
	for name, content := range map[string]string{"1.sst": "both", "2.sst": "both, body"} {
		if err := os.WriteFile(filepath.Join(tables, name), []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	for _, text := range []string{"both", "neither"} {
		if spot, err := FindInTables(dir, text); err == nil {
			t.Errorf("%q is at %v, want an error", text, spot)
		}
	}
	spot, err := FindInTables(dir, "body")
	if err != nil {
		t.Fatal(err)
	}
	if err := spot.FlipBit(); err != nil {
		t.Fatal(err)
	}
	if got, err := os.ReadFile(spot.Path); err != nil || string(got) != "both, cody" {
		t.Errorf("the table has %q, %v", got, err)
	}
}
