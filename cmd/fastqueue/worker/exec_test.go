package worker

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/fastqueue/fastqueue/client"
)

func TestJobsDoNotInheritTheAttributesOfAnotherMessage(t *testing.T) {
	long := client.Delivery{Attributes: map[string]client.Attribute{"a": client.StringAttribute(strings.Repeat("x", maxAttributesText))}}
	env := jobEnvironment([]string{attributesVariable + "={}", "FASTQUEUE_CA_FILE=ca.pem"}, "jobs", &long)
	if slices.Contains(env, attributesVariable+"={}") || !slices.Contains(env, "FASTQUEUE_CA_FILE=ca.pem") {
		t.Errorf("the job gets %q", env)
	}
}

// The worker's API key file or user name would override the credentials that a job sets for itself.
func TestJobsDoNotInheritTheCredentialsOfTheWorker(t *testing.T) {
	credentials := []string{"FASTQUEUE_API_KEY=a", "FASTQUEUE_API_KEY_FILE=b", "FASTQUEUE_USERNAME=c", "FASTQUEUE_PASSWORD_FILE=d"}
	env := jobEnvironment(append([]string{"FASTQUEUE_URL=n1"}, credentials...), "jobs", &client.Delivery{})
	if slices.ContainsFunc(env, func(entry string) bool { return slices.Contains(credentials, entry) }) || !slices.Contains(env, "FASTQUEUE_URL=n1") {
		t.Errorf("the job gets %q", env)
	}
}

func TestFailureLogLimitsItsLines(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var lines []string
		l := failureLog{print: func(line string) { lines = append(lines, line) }}
		failed := 0
		fail := func(n int) {
			for range n {
				failed++
				l.add(fmt.Sprintf("job %d", failed))
			}
		}
		after := func(d time.Duration) {
			time.Sleep(d)
			synctest.Wait()
		}
		fail(201)
		after(failureInterval)
		fail(1)
		after(2 * failureInterval) // nothing fails during the second half
		fail(1)
		fail(3)
		l.close()
		want := "job 1|200 more failures; the latest: job 201|job 202|job 203|3 more failures; the latest: job 206"
		if got := strings.Join(lines, "|"); got != want {
			t.Errorf("printed\n%s, want\n%s", got, want)
		}
	})
}
