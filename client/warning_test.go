package client

import (
	"log"
	"slices"
	"strings"
	"testing"
)

func TestWarningsReachTheCallerOrTheLog(t *testing.T) {
	const warnings = `"Warnings":[{"Code":"children_continue","Detail":"They go on."},` +
		`{"Code":"unread_signals","Detail":"Nobody read it.","Names":["approval"]}]`
	var logged strings.Builder
	defer log.SetOutput(log.Writer())
	log.SetOutput(&logged)
	for job, response := range map[Ref]string{
		ByID("2f"):            `{` + warnings + `}`,
		ByKey("2f").OrEnded(): `{` + warnings + `}`,
	} {
		logged.Reset()
		c := newTestClient(t, newFakeNode(t, says(200, response)).URL)
		var got []string
		ctx := WithWarnings(t.Context(), func(w Warning) { got = append(append(got, w.Code), w.Names...) })
		_, err := c.Return(ctx, "q", job, ReturnOptions{})
		want := []string{"children_continue", "unread_signals", "approval"}
		if err != nil || !slices.Equal(got, want) || logged.Len() > 0 {
			t.Errorf("got %v, %v and the log %q", got, err, &logged)
		}
		for _, queue := range []string{"q", "q", "other"} {
			if err := c.Cancel(t.Context(), queue, job); err != nil {
				t.Fatal(err)
			}
		}
		for text, want := range map[string]int{"They go on.": 2, "Nobody read it.": 3, "job=2f": 5} {
			if strings.Count(logged.String(), text) != want {
				t.Errorf("want %q %d times in\n%s", text, want, &logged)
			}
		}
	}
}
