package cli

import (
	"bytes"
	"encoding/json"
	"strings"
	"testing"

	"github.com/fastqueue/fastqueue/client/admin"
	"github.com/fastqueue/fastqueue/cluster"
)

func TestEachIgnoredFieldHasOneWarning(t *testing.T) {
	var printed strings.Builder
	warn := warnOfIgnoredFields(&printed)
	for _, fields := range [][]string{{"max_attempts"}, {"max_attempts"}, {"max_attempts", "retention", "paused"}, nil} {
		warn(fields)
	}
	got := strings.Split(printed.String(), "\n")
	if len(got) != 3 || !strings.Contains(got[0], "ignored max_attempts, because") || !strings.Contains(got[1], "ignored retention, paused, because") {
		t.Errorf("printed %q, want a warning for max_attempts and one for the other two fields", got)
	}
}

// TestStatusHasAllFieldsOfTheAPI compares the fields of the two types: what the client does not
// know would be missing in -o json.
func TestStatusHasAllFieldsOfTheAPI(t *testing.T) {
	sent, err := json.Marshal(cluster.View{ClusterID: "c", Summary: "Healthy.", Members: []cluster.MemberView{{Name: "n"}, {Name: "m"}}})
	if err != nil {
		t.Fatal(err)
	}
	var got admin.Cluster
	if err := json.Unmarshal(sent, &got); err != nil {
		t.Fatal(err)
	}
	var shown bytes.Buffer
	if err := (&Output{Format: formatJSON}).Print(&shown, got, nil); err != nil {
		t.Fatal(err)
	}
	var compact bytes.Buffer
	if err := json.Compact(&compact, shown.Bytes()); err != nil || compact.String() != string(sent) {
		t.Errorf("shown\n%s, %v; the API says\n%s", compact.String(), err, sent)
	}
}
