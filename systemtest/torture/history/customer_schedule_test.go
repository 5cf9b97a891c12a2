package history

import (
	"strings"
	"testing"
	"time"
)

func TestCustomerSchedules(t *testing.T) {
	// runs takes jobs such as "a2", for customer a and minute 2. Both customers have the minutes from 1 on, and 3 is due.
	runs := func(jobs string) func(*story) {
		return func(s *story) {
			s.begin = s.begin.Truncate(time.Minute)
			all := &CustomerSchedules{Customers: []string{"a", "b"}, From: s.at(60), Stopped: s.at(180).Add(clockLag)}
			for job := range strings.FieldsSeq(jobs) {
				all.Runs = append(all.Runs, CustomerRun{job[:1], s.at(60 * float64(job[1]-'0'))})
			}
			s.h.AddCustomerSchedules(all)
		}
	}
	testStories(t, []storyTest{
		{"each minute", runs("a1 b1 b2 a2 a3 b3"), ""},
		{"one job for missed times", runs("a1 b2 a3 b4"), ""},
		{"one schedule is older", runs("a0 a1 b1 a3 b3"), ""},
		{"a time twice", runs("a1 b1 a1 a3 b3"), CustomerTwice},
		{"an earlier time", runs("a2 b2 a1 a3 b3"), CustomerTwice},
		{"a customer is passed", runs("a1 a3 b3"), CustomerStarved},
		{"a customer is left at the end", runs("a1 b1 a3"), CustomerStarved},
	})
}
