package client

import (
	"cmp"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

// TestRequestsOfCalls compares method, path, Authorization and body of every call that is not
// covered elsewhere.
func TestRequestsOfCalls(t *testing.T) {
	tests := []struct {
		name   string
		answer string
		do     func(*Client) error
		want   string
	}{
		{"update queue", `{"name":"q","max_length":7}`, func(c *Client) error {
			q, err := c.UpdateQueue(t.Context(), "q", QueueUpdate{MaxLength: new(int64(7))})
			return mustBe(err, q.MaxLength == 7)
		}, `PATCH /v1/queues/q Bearer token {"max_length":7}`},
		{"queue", `{"name":"q","message_count":6,"ready":1,"leased":2,"delayed":3,"oldest_message_age":9,"created":"2026-01-02T03:04:05Z"}`, func(c *Client) error {
			q, err := c.Queue(t.Context(), "q")
			return mustBe(err, q.Ready == 1 && q.Leased == 2 && q.Delayed == 3 && q.MessageCount == 6 && q.OldestMessageAge == 9 && q.Created.Year() == 2026)
		}, `GET /v1/queues/q Bearer token `},
		{"purge", `{"name":"a/b"}`, func(c *Client) error { _, err := c.PurgeQueue(t.Context(), "a/b"); return err },
			`POST /v1/queues/a%2Fb/purge Bearer token `},
		{"change visibility", `{"message":"ok"}`, func(c *Client) error { return c.ChangeVisibility(t.Context(), "q", "h", 0) },
			`POST /v1/queue/q Bearer token {"Action":"ChangeMessageVisibility","ReceiptHandle":"h","VisibilityTimeout":0}`},
		{"return", `{"State":"dead"}`, func(c *Client) error {
			state, err := c.Return(t.Context(), "q", ByReceipt("h"), ReturnOptions{Error: "broken", Dead: true})
			return mustBe(err, state == Dead)
		}, `POST /v1/queue/q Bearer token {"Action":"ReturnMessage","ReceiptHandle":"h","Error":"broken","Dead":true}`},
		{"return for later", `{"State":"delayed","Until":"2026-01-02T03:04:05Z"}`, func(c *Client) error {
			state, err := c.Return(t.Context(), "q", ByReceipt("h"), ReturnOptions{Delay: new(time.Duration(0))})
			return mustBe(err, state == Delayed)
		}, `POST /v1/queue/q Bearer token {"Action":"ReturnMessage","ReceiptHandle":"h","DelaySeconds":0}`},
		{"return by ID", `{"State":"ready"}`, func(c *Client) error {
			state, err := c.Return(t.Context(), "q", ByID("7"), ReturnOptions{})
			return mustBe(err, state == Ready)
		}, `POST /v1/queue/q Bearer token {"Action":"ReturnMessage","MessageId":"7"}`},
		{"move", `{"State":"ready","Queue":"other"}`, func(c *Client) error {
			state, err := c.Return(t.Context(), "q", ByID("7"), ReturnOptions{Queue: "other"})
			return mustBe(err, state == Ready)
		}, `POST /v1/queue/q Bearer token {"Action":"ReturnMessage","MessageId":"7","Queue":"other"}`},
		{"cancel", `{"message":"ok"}`, func(c *Client) error { return c.Cancel(t.Context(), "q", ByID("7")) },
			`POST /v1/queue/q Bearer token {"Action":"DeleteMessage","MessageId":"7"}`},
		{"cancel by key", `{"message":"ok"}`, func(c *Client) error { return c.Cancel(t.Context(), "q", ByKey("order-7")) },
			`POST /v1/queue/q Bearer token {"Action":"DeleteMessage","MessageDeduplicationId":"order-7"}`},
		{"return by key", `{"State":"ready"}`, func(c *Client) error {
			_, err := c.Return(t.Context(), "q", ByKey("order-7").InGroup("shop"), ReturnOptions{})
			return err
		}, `POST /v1/queue/q Bearer token {"Action":"ReturnMessage","MessageDeduplicationId":"order-7","MessageGroupId":"shop"}`},
		{"delete with follow-up messages", `{"message":"ok"}`, func(c *Client) error {
			return c.Delete(t.Context(), "q", "h", FollowUp{"r", Message{Body: "b", Group: "g"}}, FollowUp{"s", Message{Body: "c"}})
		}, `POST /v1/queue/q Bearer token {"Action":"DeleteMessage","ReceiptHandle":"h","Send":[{"Queue":"r","MessageBody":"b","MessageGroupId":"g"},{"Queue":"s","MessageBody":"c"}]}`},
		{"send with all fields", `{"MessageId":"m","Duplicate":true}`, func(c *Client) error {
			sent, err := c.Send(t.Context(), "q", Message{Body: "b", Delay: -1, Priority: -3, Group: "g", Key: "k"})
			return mustBe(err, sent == Sent{"m", true})
		}, `POST /v1/queue/q Bearer token {"Action":"SendMessage","MessageBody":"b","DelaySeconds":0,"Priority":-3,"MessageGroupId":"g","MessageDeduplicationId":"k"}`},
		{"create queue", `{"name":"q"}`, func(c *Client) error {
			_, err := c.CreateQueue(t.Context(), "q", QueueSettings{MaxAttempts: 5, DeduplicationWindow: -1, FIFO: true, Tags: map[string]string{"team": "payments"}})
			return err
		}, `POST /v1/queues Bearer token {"name":"q","defaults":"client","max_attempts":5,"fifo":true,"deduplication_window":0,"tags":{"team":"payments"}}`},
		{"change tags", `{"name":"q"}`, func(c *Client) error {
			_, err := c.UpdateQueue(t.Context(), "q", QueueUpdate{Paused: new(false), Tags: map[string]string{"a": ""}, RemoveTags: []string{"b"}})
			return err
		}, `PATCH /v1/queues/q Bearer token {"paused":false,"tags":{"a":""},"remove_tags":["b"]}`},
		{"groups", `{"groups":[{"name":"shop","ready":1,"leased":2,"oldest_message_age":3}]}`, func(c *Client) error {
			for g, err := range c.Groups(t.Context(), "q") {
				return mustBe(err, g == Group{Name: "shop", Ready: 1, Leased: 2, OldestMessageAge: 3})
			}
			return unexpected{}
		}, `GET /v1/queues/q/groups?limit=1000 Bearer token `},
		{"create schedule", `{"name":"s","cron":"* * * * *","message":{"MessageBody":"b","DelaySeconds":0},"next":"2026-01-02T03:04:05Z","last":null}`, func(c *Client) error {
			s, err := c.CreateSchedule(t.Context(), "s", ScheduleSettings{Cron: "* * * * *", TimeZone: "UTC", Queue: "q", Message: Message{Body: "b"}})
			return mustBe(err, s.Message.Body == "b" && s.Message.Delay < 0 && s.Next != nil && s.Last == nil)
		}, `POST /v1/schedules Bearer token {"name":"s","cron":"* * * * *","time_zone":"UTC","queue":"q","message":{"MessageBody":"b"},"paused":false}`},
		{"update schedule", `{"name":"s"}`, func(c *Client) error {
			_, err := c.UpdateSchedule(t.Context(), "s", ScheduleUpdate{Paused: new(true), Message: &Message{Body: "c", Key: "k"}})
			return err
		}, `PATCH /v1/schedules/s Bearer token {"message":{"MessageBody":"c","MessageDeduplicationId":"k"},"paused":true}`},
		{"run schedule", `{"MessageId":"m"}`, func(c *Client) error {
			sent, err := c.RunSchedule(t.Context(), "s")
			return mustBe(err, sent == Sent{MessageID: "m"})
		}, `POST /v1/schedules/s/run Bearer token `},
		{"delete schedule", ``, func(c *Client) error { return c.DeleteSchedule(t.Context(), "s") }, `DELETE /v1/schedules/s Bearer token `},
		{"peek at one message", `{"Messages":[{"MessageId":"7","State":"dead","Failures":[{"Until":null,"Error":"late"}]}]}`, func(c *Client) error {
			m, err := c.PeekOne(t.Context(), "q", ByID("7"))
			return mustBe(err, m.MessageID == "7" && m.State == Dead && m.Failures[0].Error == "late" && m.Failures[0].Until == nil)
		}, `POST /v1/queue/q Bearer token {"Action":"PeekMessage","MessageId":"7"}`},
		{"peek by key", `{"Messages":[{"MessageId":"7","Priority":3,"MessageGroupId":"g","MessageDeduplicationId":"k"}]}`, func(c *Client) error {
			m, err := c.PeekOne(t.Context(), "q", ByKey("k").InGroup("g"))
			return mustBe(err, m.Priority == 3 && m.Group == "g" && m.Key == "k")
		}, `POST /v1/queue/q Bearer token {"Action":"PeekMessage","MessageDeduplicationId":"k","MessageGroupId":"g"}`},
		{"delete and receive", `{"Messages":[{"MessageId":"m","Body":"b","SystemAttributes":{"ApproximateReceiveCount":"3","SentTimestamp":"1000"}}],` +
			`"DeleteResults":[{"ReceiptHandle":"h","Deleted":true},{"ReceiptHandle":"i","Deleted":false,"Code":"message_not_found"}]}`, func(c *Client) error {
			d, r, err := c.DeleteAndReceive(t.Context(), "q", []string{"h", "i", "j"}, ReceiveOptions{Max: 2, SystemAttributes: true})
			if err != nil {
				return err
			}
			refused, isError := r[1].Err.(*Error)
			missing, isMissing := r[2].Err.(*Error)
			return mustBe(nil, d[0].ReceiveCount() == 3 && d[0].Sent().Equal(time.Unix(1, 0)) && d[0].FirstReceived().IsZero() &&
				r[0].Err == nil && isError && refused.Code == CodeMessageNotFound && isMissing && missing.Outcome == Unknown)
		}, `POST /v1/queue/q Bearer token {"Action":"ReceiveMessage","MaxNumberOfMessages":2,"SystemAttributeNames":["All"],"DeleteReceiptHandles":["h","i","j"]}`},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			var got string
			n := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				body, err := io.ReadAll(r.Body)
				if err != nil {
					t.Error(err)
				}
				got = strings.Join([]string{r.Method, r.RequestURI, r.Header.Get("Authorization"), string(body)}, " ")
				says(200, cmp.Or(test.answer, "{}"))(w, r)
			}))
			defer n.Close()
			if err := test.do(newTestClient(t, n.URL)); err != nil {
				t.Error(err)
			}
			if got != test.want {
				t.Errorf("request\n%s, want\n%s", got, test.want)
			}
		})
	}
}

type unexpected struct{}

func (unexpected) Error() string { return "the answer was not read as it was written" }

func mustBe(err error, ok bool) error {
	if err == nil && !ok {
		return unexpected{}
	}
	return err
}

func TestListsHaveSeveralPages(t *testing.T) {
	var asked []string
	n := newFakeNode(t, func(w http.ResponseWriter, r *http.Request) {
		asked = append(asked, r.URL.RawQuery)
		if r.URL.Query().Get("after") == "" {
			w.Header().Set("Link", `</v1/queues?limit=1000&after=b>; rel="next"`)
			says(200, `{"queues":[{"name":"a"},{"name":"b"}]}`)(w, r)
			return
		}
		says(200, `{"queues":[{"name":"c"}]}`)(w, r)
	})
	c := newTestClient(t, n.URL)
	var names string
	for q, err := range c.EachQueue(t.Context(), QueueFilter{DeadLetterQueue: "dead"}) {
		if err != nil {
			t.Fatal(err)
		}
		names += q.Name
	}
	if want := "dead_letter_queue=dead&details=true&limit=1000 after=b&dead_letter_queue=dead&details=true&limit=1000"; names != "abc" || strings.Join(asked, " ") != want {
		t.Errorf("queues %s, asked for %v, want %s", names, asked, want)
	}
	for range c.EachQueue(t.Context(), QueueFilter{}) {
		break
	}
	if len(asked) != 3 {
		t.Errorf("%d requests after a loop that was left early, want 3", len(asked))
	}
}

func TestRetriesHideAnElection(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		start := time.Now()
		requests := 0
		election := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if requests++; time.Since(start) < 2*time.Second {
				says(503, `{"code":"no_leader","outcome":"not_applied"}`)(w, r)
				return
			}
			says(200, sentAnswer)(w, r)
		})
		for patience, hidden := range map[time.Duration]bool{0: false, 3 * time.Second: true} {
			requests, start = 0, time.Now()
			c, err := New(Config{URLs: []string{"http://a:1", "http://b:1"}, APIKey: "key", RetryTimeout: patience, Transport: handlerTransport{election}})
			if err != nil {
				t.Fatal(err)
			}
			if _, err := c.Send(t.Context(), "q", Message{Body: "b"}); (err == nil) != hidden {
				t.Errorf("patience %s: error %v after %d requests", patience, err, requests)
			}
		}
		unknown := http.HandlerFunc(says(503, `{"code":"timeout","outcome":"unknown"}`))
		c, err := New(Config{URLs: []string{"http://a:1"}, APIKey: "key", RetryTimeout: time.Hour, Transport: handlerTransport{unknown}})
		if err != nil {
			t.Fatal(err)
		}
		start = time.Now()
		if _, err := c.CreateQueue(t.Context(), "q", QueueSettings{}); err == nil || time.Since(start) > 0 {
			t.Errorf("a queue of which nobody knows: %v after %s, want an error at once", err, time.Since(start))
		}
	})
}
