//go:build system

package manual

import (
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/systemtest/harness"
)

// TestSystemCustomerScheduleOfTheGuide skips a day, so that the handler of the example runs. It must print the day in Sydney,
// where 09:00 is still the previous day in UTC.
func TestSystemCustomerScheduleOfTheGuide(t *testing.T) {
	t.Parallel()
	all := snippetsOf(t, "customer-schedules.md")
	sydney, err := time.LoadLocation("Australia/Sydney")
	must(t, err)
	programs := map[string]func(*testing.T, []snippet) func(int) string{
		"python": pythonPrograms, "ts": typeScriptPrograms, "go": goProgram,
	}
	for _, language := range snippetLanguages {
		t.Run(language, func(t *testing.T) {
			r := harness.NewReader(t, "--test-clock")
			var worker *harness.Process
			if language == "java" {
				worker, _ = startSpringSnippets(r, t.TempDir(), all)
			} else {
				script := "exec " + programs[language](t, all)(0)
				worker = harness.StartProcess(t, language, "bash", r.Env, []string{"-c", script})
			}
			worker.Says(all[0].output)
			options := client.AdvanceOptions{Workers: []string{"readers.digest"}, Timeout: harness.Patience}
			_, err := r.Client.Advance(t.Context(), 25*time.Hour, options)
			must(t, err)
			lastDay := ""
			for schedule, err := range r.Client.CustomerSchedules(t.Context(), "readers.digest") {
				if err != nil || schedule.Last == nil {
					t.Fatalf("the schedule has not run: %+v, %v", schedule, err)
				}
				lastDay = schedule.Last.In(sydney).Format(time.DateOnly)
			}
			worker.Says("digest for ada on " + lastDay + "\n")
		})
	}
}
