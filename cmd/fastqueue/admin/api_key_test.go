package admin

import (
	"bytes"
	"slices"
	"strings"
	"testing"
	"text/tabwriter"

	"github.com/fastqueue/fastqueue/client/admin"
	"github.com/fastqueue/fastqueue/cmd/fastqueue/cli"
)

func TestListOfAPIKeysShowsOwnersIfThereAreAny(t *testing.T) {
	lastColumn := func(keys ...admin.APIKey) (cells []string) {
		var b bytes.Buffer
		if err := new(cli.Output).Print(&b, nil, func(w *tabwriter.Writer) { apiKeyTable(w, keys) }); err != nil {
			t.Fatal(err)
		}
		for line := range strings.Lines(b.String()) {
			cells = append(cells, strings.TrimSpace(line[strings.LastIndex(line, " "):]))
		}
		return cells
	}
	if got := lastColumn(admin.APIKey{ID: "1"}, admin.APIKey{ID: "2", Owner: "ada"}); !slices.Equal(got, []string{"OWNER", "-", "ada"}) {
		t.Errorf("with an owner: %q", got)
	}
	if got := lastColumn(admin.APIKey{ID: "1"}); got[0] != "USED" {
		t.Errorf("without an owner: %q", got)
	}
}
