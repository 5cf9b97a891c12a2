package console

import (
	"strings"
	"testing"
)

func TestBulkActionSparesJobsThatDieWhileItsDialogIsOpen(t *testing.T) {
	const form = "delete&all=yes&q=dead&count=2&asked=1924344000&opened=1924344000250"
	_, sent := confirmInQueue(t, form)
	wantTexts(t, sent, "--since-before 2030-12-24T12:00:00.251Z", `"Filter":{"SinceBefore":"2030-12-24T12:00:00.251Z","State":"dead"}`)

	for condition, want := range map[string]string{"2h": "T10:00:00Z", "2031-01-01": "T12:00:00.251Z"} {
		_, sent = confirmInQueue(t, form+"&q=since-before:"+condition)
		if strings.Count(sent, "--since-before") != 1 || strings.Count(sent, want) != 2 {
			t.Errorf("with since-before:%s, it sends %s", condition, sent)
		}
	}
}

func TestOnlyActionsOnDeadOrFinishedJobsSpareThoseThatChangeTheirState(t *testing.T) {
	const form = "delete&all=yes&q=group:acme&count=2&asked=1924344000&opened=1924344000250"
	for state, want := range map[string]bool{
		"": false, "&q=ready": false, "&q=delayed": false, "&q=leased": false,
		"&q=dead": true, "&q=done": true, "&q=finished": true,
	} {
		_, sent := confirmInQueue(t, form+state)
		if wantTexts(t, sent, "--group acme"); strings.Contains(sent, "SinceBefore") != want {
			t.Errorf("with %q, it sends %s", state, sent)
		}
	}
}

func TestReplacedConditionIsNamed(t *testing.T) {
	a, _ := confirmInQueue(t, "delete&all=yes&count=2&q=acme&q=a=1&q=b=2&q=dead&q=news&q=state:dead")
	if wantTexts(t, a.Text, "The condition acme has no effect"); strings.Count(a.Text, "has no effect") != 1 {
		t.Errorf("the dialog says: %s", a.Text)
	}
}
