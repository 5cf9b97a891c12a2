package pressure

import (
	"testing"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
)

func TestContinuingSendsCountAsFollowUpJobs(t *testing.T) {
	small, plain := &fsmpb.NewMessage{Continues: "q"}, &fsmpb.NewMessage{}
	large := &fsmpb.NewMessage{Continues: "q", Content: make([]byte, smallJobBytes)}
	for name, test := range map[string]struct {
		write Write
		want  Stage
	}{
		"small":             {ofSend(small, small), NoOutput},
		"large":             {ofSend(large), NoNewJobs},
		"in a stream":       {ofOperation("results", &fsmpb.Operation{Send: small}), NoOutput},
		"with a plain send": {ofSend(small, plain), NoSends},
		"of two queues":     {ofSend(small, &fsmpb.NewMessage{Continues: "other"}), NoSends},
	} {
		if test.write.RejectedFrom != test.want {
			t.Errorf("%s: rejected from stage %d, want %d", name, test.write.RejectedFrom, test.want)
		}
	}
}
