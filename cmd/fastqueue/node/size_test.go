package node

import (
	"strings"
	"testing"

	"github.com/fastqueue/fastqueue/cluster"
	"github.com/fastqueue/fastqueue/cmd/fastqueue/cli"
)

func TestSizes(t *testing.T) {
	for text, want := range map[string]struct {
		size cli.DataSize
		is   string
	}{
		"1": {1, "1B"}, "4095": {4095, "4095B"}, "4096": {4096, "4KiB"}, "1.5KiB": {1536, "1536B"}, "128MiB": {128 << 20, "128MiB"},
		"1 GiB": {1 << 30, "1GiB"}, "2TiB": {2 << 40, "2TiB"}, "2048 TiB": {2 << 50, "2048TiB"}, "20GB": {20e9, "19531250KiB"},
	} {
		var got, again cli.DataSize
		err := got.Set(text)
		if err != nil || got != want.size || got.String() != want.is {
			t.Errorf("%q is %d, %s, %v; want %d, %s", text, got, got, err, want.size, want.is)
		}
		if err := again.Set(got.String()); err != nil || again != got {
			t.Errorf("%s is read as %d, %v", got, again, err)
		}
	}
	for _, text := range []string{"", "0", "-1", "NaN", "KiB", "1X", "1e30", "5%"} {
		var got cli.DataSize
		if got.Set(text) == nil {
			t.Errorf("%q is read as %d", text, got)
		}
	}
}

func TestParseDiskReserve(t *testing.T) {
	for text, want := range map[string]cluster.DiskReserve{
		"":         {},
		"  ":       {},
		"10GiB":    {Bytes: 10 << 30},
		"10Gi":     {Bytes: 10 << 30},
		"10 gib":   {Bytes: 10 << 30},
		"1.5GiB":   {Bytes: 3 << 29},
		"20GB":     {Bytes: 20e9},
		"512MiB":   {Bytes: 512 << 20},
		"4096":     {Bytes: 4096},
		"1B":       {Bytes: 1},
		"5%":       {Percent: 5},
		"0.5 %":    {Percent: 0.5},
		" 12.5%  ": {Percent: 12.5},
	} {
		got, err := ParseDiskReserve(text)
		if err != nil || got != want {
			t.Errorf("%q is %+v, %v; want %+v", text, got, err, want)
		}
	}
	for _, text := range []string{"0", "0%", "-5%", "91%", "NaN%", "%", "GiB", "five GiB", "10XiB", "-1GiB", "Inf", "9999999TiB", "5%%", "10GiB extra"} {
		_, err := ParseDiskReserve(text)
		if err == nil || !strings.Contains(err.Error(), text) || !strings.Contains(err.Error(), "10GiB") {
			t.Errorf("%q: %v; want a refusal that repeats it and says what is allowed", text, err)
		}
	}
}
