package relay

import (
	"context"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/fastqueue/fastqueue/client"
)

// fakeCluster fails a whole request or one entry if a message has a certain body.
type fakeCluster struct {
	fifo, topic    bool
	request, entry map[string]*client.Error
	stored         []string
}

func (f *fakeCluster) Queue(_ context.Context, name string) (client.QueueDetails, error) {
	q := client.QueueDetails{Queue: client.Queue{Name: name}, FIFO: f.fifo, DeduplicationWindow: 300, MaxMessageBytes: 10}
	if q.Topic = f.topic; q.Topic {
		q.MaxMessageBytes = 1 << 20
	}
	return q, nil
}

func (f *fakeCluster) SendBatch(_ context.Context, _ string, messages []client.Message, _ ...client.SendOption) ([]client.EntryResult, error) {
	if i := slices.IndexFunc(messages, func(m client.Message) bool { return f.request[m.Body] != nil }); i >= 0 {
		return nil, f.request[messages[i].Body]
	}
	results := make([]client.EntryResult, len(messages))
	for i, m := range messages {
		if err := f.entry[m.Body]; err != nil {
			results[i].Err = err
		} else {
			f.stored = append(f.stored, m.Body)
		}
	}
	return results, nil
}

func TestResultsOfRows(t *testing.T) {
	certain := func(code string) *client.Error { return &client.Error{Code: code, Outcome: client.NotApplied} }
	unknown := &client.Error{Code: client.CodeInvalid, Outcome: client.Unknown}
	// The first letter of a body is its group. A result is c for confirmed, r for rejected, or - for neither.
	for _, tc := range []struct {
		fifo         bool
		bodies, want string
		temporary    bool
	}{
		{false, "a1 a-invalid a2 b1", "crcc", false},
		{false, "a1 a-very-long-one a2", "crc", false},
		{false, "a1 a-full", "c-", true},
		{false, "a1 a-unknown", "--", true},
		{false, "a1 a-unsure", "c-", true},
		{false, "a1 a-denied", "--", true},
		{false, "a-invalid a1 a-leader a2", "rc--", true},
		{true, "a1 a-invalid a2 b1 a3", "cr-c-", false},
		{true, "a1 a-very-long-one a2 b1", "cr-c", false},
		{true, "a-behind", "-", true},
	} {
		cluster := &fakeCluster{fifo: tc.fifo,
			request: map[string]*client.Error{"a-invalid": certain(client.CodeInvalid), "a-unknown": unknown, "a-leader": certain(client.CodeNoLeader), "a-denied": certain(client.CodeForbidden)},
			entry:   map[string]*client.Error{"a-very-long-one": certain("message_too_long"), "a-full": certain(client.CodeQueueFull), "a-unsure": unknown, "a-behind": certain(client.CodeInvalid)},
		}
		b, err := newBatch(t.Context(), cluster, "jobs")
		if err != nil {
			t.Fatal(err)
		}
		var rows []*row
		for body := range strings.FieldsSeq(tc.bodies) {
			rows = append(rows, &row{body: body, group: body[:1]})
		}
		err = b.send(t.Context(), rows)
		got, confirmed := "", []string(nil)
		for _, r := range rows {
			switch {
			case r.confirmed:
				got, confirmed = got+"c", append(confirmed, r.body)
			case r.rejection != "":
				got += "r"
			default:
				got += "-"
			}
		}
		if got != tc.want || (err != nil) != tc.temporary || !slices.Equal(confirmed, cluster.stored) {
			t.Errorf("%+v: got %s and %v, and the queue has %q", tc, got, err, cluster.stored)
		}
	}
}

// The settings of a topic do not show what its subscribers reject.
func TestRowsForAFIFOTopicStayInOrder(t *testing.T) {
	large := strings.Repeat("x", 2000)
	for code, isRejected := range map[string]bool{"message_too_long": true, client.CodeInvalid: false, client.CodeQueueFull: false} {
		cluster := &fakeCluster{fifo: true, topic: true, entry: map[string]*client.Error{large: {Code: code, Outcome: client.NotApplied}}}
		b, err := newBatch(t.Context(), cluster, "events")
		if err != nil {
			t.Fatal(err)
		}
		rows := []*row{{body: "a1", group: "a"}, {body: large, group: "a"}, {body: "a2", group: "a"}, {body: "b1", group: "b"}}
		err = b.send(t.Context(), rows)
		if (rows[1].rejection != "") != isRejected || (err == nil) != isRejected || !slices.Equal(cluster.stored, []string{"a1", "b1"}) {
			t.Errorf("%s: the rejection is %q, the error %v, and the topic got %q", code, rows[1].rejection, err, cluster.stored)
		}
	}
}

// A new option of a message needs a column, or a place among those that a row cannot have.
func TestEveryOptionHasAColumn(t *testing.T) {
	withoutColumn := []string{"ReadyAt", "Keep", "Set", "IfExists"}
	r := row{id: "1", body: "b", attributes: []byte(`{"a":"b"}`), group: "g", priority: 1, delaySeconds: new(int32(1))}
	if err := r.parse(); err != nil {
		t.Fatal(err)
	}
	for field, value := range reflect.ValueOf(r.message).Fields() {
		if value.IsZero() != slices.Contains(withoutColumn, field.Name) {
			t.Errorf("a row with all columns has %v for %s", value, field.Name)
		}
	}
}
