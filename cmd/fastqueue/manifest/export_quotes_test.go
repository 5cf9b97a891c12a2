package manifest

import "testing"

func TestExportQuotesWhatHelmWouldChange(t *testing.T) {
	for _, text := range []string{"no", "Y", "OFF", "true", "null", "007", "089", "1.10", "1e3", "0x1f", "1_000", "108234567890123456789", "2026-01-02"} {
		if got, err := dump(node(text)); err != nil || string(got) != `"`+text+"\"\n" {
			t.Errorf("%s is written as %s (%v)", text, got, err)
		}
	}
}
