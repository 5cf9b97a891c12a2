package queue

import "testing"

func TestNameOfAWorkerKeepsItsRow(t *testing.T) {
	for name, want := range map[string]string{
		"": "-", "billing-1/4711": "billing-1/4711", "büro 2": "büro 2", "a\tb\nc": `"a\tb\nc"`, "\x1b[2J": `"\x1b[2J"`, "a\u202eb": `"a\u202eb"`,
	} {
		if got := shownWorker(name); got != want {
			t.Errorf("%q is shown as %s, want %s", name, got, want)
		}
	}
}
