package relay

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/fastqueue/fastqueue/client"
)

func TestOptionsAreNoAttribute(t *testing.T) {
	for value, want := range map[string]string{
		`"{}"`: "attribute", `{"DataType":"String","StringValue":"x","IfExists":"once"}`: "attribute",
		`{"DataType":"String","StringValue":""}`: "attribute", `{"DataType":"String"}`: "error",
		`{}`: "options", `{"KeepSeconds":0,"ReadyAt":"2030-01-01T00:00:00+01:00"}`: "options",
		`null`: "error", `[]`: "error", `{"Set":"s"}`: "error", `{"KeepSeconds":-1}`: "error", `{"ReadyAt":"soon"}`: "error",
	} {
		r := row{attributes: []byte(`{"fastqueue.options":` + value + `}`)}
		err := r.parse()
		if (err != nil) != (want == "error") || (len(r.message.Attributes) == 1) != (want == "attribute") {
			t.Errorf("%s: got %+v and %v, want %s", value, r.message, err, want)
		}
	}
}

func TestRowsOfAKeyAfterAnError(t *testing.T) {
	for _, tc := range []struct {
		code string
		fifo bool
		want []string
	}{
		{client.CodeQueueFull, false, []string{"1"}},
		{client.CodeInvalid, false, []string{"1", "3"}},
		{client.CodeInvalid, true, []string{"1"}},
	} {
		cluster := &fakeCluster{fifo: tc.fifo, entry: map[string]*client.Error{"2": {Code: tc.code, Outcome: client.NotApplied}}}
		b, _ := newBatch(t.Context(), cluster, "jobs")
		b.queue.MaxMessageBytes = 1000
		var rows []*row
		for _, body := range []string{"1", "2", "3"} {
			rows = append(rows, &row{body: body, group: "g", attributes: []byte(`{"fastqueue.options":{"MessageDeduplicationId":"k"}}`)})
		}
		err := b.send(t.Context(), rows)
		if !slices.Equal(cluster.stored, tc.want) || (err == nil) != (tc.code == client.CodeInvalid) {
			t.Errorf("%+v: got %q and %v", tc, cluster.stored, err)
		}
	}
}

func TestEventsOfAnAppWaitForTheSubscribersOfANewTopic(t *testing.T) {
	const ofApp = `{"fastqueue.options":{}}`
	for _, tc := range []struct {
		attributes string
		age, want  time.Duration
	}{{ofApp, time.Second, setupTime - time.Second}, {ofApp, time.Hour, 0}, {ofApp, -time.Hour, 0}, {`{}`, 0, 0}} {
		synctest.Test(t, func(t *testing.T) {
			cluster, began := &fakeCluster{topic: true}, time.Now()
			b, _ := newBatch(t.Context(), cluster, "paid")
			b.queue.Created = began.Add(-tc.age)
			err := b.send(t.Context(), []*row{{body: "1", attributes: []byte(tc.attributes)}})
			if waited := time.Since(began); err != nil || len(cluster.stored) != 1 || waited != tc.want {
				t.Errorf("%+v: stored %q after %v: %v", tc, cluster.stored, waited, err)
			}
		})
	}
}
