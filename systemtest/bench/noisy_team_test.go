package bench

import (
	"crypto/rand"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/client/admin"
	"github.com/fastqueue/fastqueue/systemtest/harness"
	"github.com/fastqueue/fastqueue/systemtest/torture/nodes"
)

const (
	noisyJobs    = "ads.jobs"
	noisyBacklog = 100_000
	noisyQueues  = 1_300
	noisyObjects = 1_500
	smallQuota   = 32 << 20
	largeQuota   = 4 << 30 // out of reach, but limits the use of the disk
	megabyte     = 1_000_000

	fewSenders  = "1 MB sends, 2 senders, stored"
	manySenders = "1 MB sends, 100 senders, stored"
)

// mistake is what the noisy team does in one row: either a flood, or a single action.
type mistake struct {
	name    string
	prepare func(noisyTeam) // can be nil

	callers int
	request floodRequest
	outcome string // of the flood's requests in the steady state

	action func(noisyTeam)
}

func (m mistake) storesSends() bool { return m.request.isSend && m.outcome == accepted }

func mistakes() []mistake {
	const route = "POST /v1/queue/" + noisyJobs
	var items []string
	for i := range 100 {
		items = append(items, fmt.Sprintf(`{"Id":"%d","MessageBody":%q}`, i, randomText(megabyte/100)))
	}
	send := floodRequest{route: route, isSend: true}
	batch := send
	send.body = fmt.Appendf(nil, `{"Action":"SendMessage","MessageBody":%q}`, randomText(megabyte))
	batch.body = fmt.Appendf(nil, `{"Action":"SendMessageBatch","Entries":[%s]}`, strings.Join(items, ","))
	create := func(kind, fields string) floodRequest {
		body := []byte(`{"name":"ads.%d"` + fields + "}")
		return floodRequest{route: "POST /v1/" + kind, body: body, numbered: true}
	}
	const target = `,"queue":"` + noisyJobs + `","message":{"MessageBody":"job"}`
	list, find := floodRequest{route: "GET /v1/queues"}, floodRequest{route: "GET /v1/jobs?key=absent"}
	peek := floodRequest{route: route}
	peek.body = []byte(`{"Action":"PeekMessage","Filter":{"State":"any","Text":"absent"}}`)
	return []mistake{
		{"1 MB sends (8)", nil, 8, send, "queue_full", nil},
		{"1 MB sends (100)", nil, 100, send, "queue_full", nil},
		{"1 MB batches (100)", nil, 100, batch, "queue_full", nil},
		{"1 MB batches without the permission (100)", noisyTeam.losePermission, 100, batch, "forbidden", nil},
		{"create queues (16)", nil, 16, create("queues", ""), "limit_reached", nil},
		{"create sets (16)", nil, 16, create("sets", target), "limit_reached", nil},
		{"create schedules (16)", nil, 16, create("schedules", target+`,"cron":"0 0 29 2 *"`), "limit_reached", nil},
		{"list queues (16)", noisyTeam.createQueues, 16, list, accepted, nil},
		{"find (16)", noisyTeam.createQueues, 16, find, accepted, nil},
		{"peek with a text (16)", noisyTeam.sendBacklog, 16, peek, accepted, nil},
		{name: "retry 100,000", prepare: noisyTeam.sendDeadBacklog, action: noisyTeam.retry},
		{name: "purge 100,000", prepare: noisyTeam.sendBacklog, action: noisyTeam.purge},
		{fewSenders, noisyTeam.raiseQuota, 2, send, accepted, nil},
		{manySenders, noisyTeam.raiseQuota, 100, send, accepted, nil},
		{"1 MB sends at the quota (2)", nil, 2, send, "queue_full", nil},
		{"1 MB sends without the permission (2)", noisyTeam.losePermission, 2, send, "forbidden", nil},
	}
}

func randomText(length int) string {
	var text strings.Builder
	for text.Len() < length {
		text.WriteString(rand.Text())
	}
	return text.String()[:length]
}

// noisyTeam has an API key, a queue and a quota.
type noisyTeam struct {
	b          *testing.B
	key        admin.APIKey
	api, admin *client.Client
}

func newNoisyTeam(b *testing.B, c *nodes.Cluster) noisyTeam {
	n := noisyTeam{b: b, key: teamKey(b, c, "ads"), admin: harness.AdminClient(b, c)}
	n.api = harness.NewClient(b, c, client.Config{URLs: c.URLs(0), APIKey: n.key.Key})
	must(b, c.CreateQueue(b.Context(), noisyJobs, client.QueueSettings{}))
	n.setQuota(smallQuota)
	return n
}

func (n noisyTeam) setQuota(maxBytes int64) {
	limits := admin.QuotaUpdate{MaxBytes: &maxBytes, MaxObjects: new(int64(noisyObjects))}
	_, err := admin.New(n.admin).SetQuota(n.b.Context(), "ads.", limits)
	must(n.b, err)
}

func (n noisyTeam) raiseQuota() { n.setQuota(largeQuota) }

func (n noisyTeam) losePermission() {
	_, err := admin.New(n.admin).UpdateAPIKey(n.b.Context(), n.key.ID, admin.APIKeyUpdate{Can: []string{"look *"}})
	must(n.b, err)
}

func (n noisyTeam) createQueues() {
	concurrently(n.b, noisyQueues, func(i int) error {
		_, err := n.api.CreateQueue(n.b.Context(), fmt.Sprint("ads.", i), client.QueueSettings{})
		return err
	})
}

// concurrently calls a function for each number below count.
func concurrently(b *testing.B, count int, call func(i int) error) {
	failures := make([]error, 32)
	var calling sync.WaitGroup
	for caller := range failures {
		calling.Go(func() {
			for i := caller; i < count && failures[caller] == nil; i += len(failures) {
				failures[caller] = call(i)
			}
		})
	}
	calling.Wait()
	for _, err := range failures {
		must(b, err)
	}
}

func (n noisyTeam) queue() client.QueueDetails {
	q, err := n.admin.Queue(n.b.Context(), noisyJobs)
	must(n.b, err)
	return q
}

func (n noisyTeam) sendBacklog() {
	sendCopies(n.b, n.api, noisyJobs, client.Message{Body: randomText(100)}, noisyBacklog)
}

func (n noisyTeam) sendDeadBacklog() {
	n.sendBacklog()
	n.returnAll(client.Ready, client.TaskOptions{Dead: true}, noisyBacklog)
}

func (n noisyTeam) retry() { n.returnAll(client.Dead, client.TaskOptions{}, 0) }

// returnAll starts a task, and waits until the backlog has a number of dead jobs.
func (n noisyTeam) returnAll(from client.State, options client.TaskOptions, wantDead int64) {
	_, err := n.api.ReturnAll(n.b.Context(), noisyJobs, client.Filter{State: from}, options)
	must(n.b, err)
	must(n.b, nodes.Until(n.b.Context(), 2*time.Minute, "the task ends", func() error {
		if q := n.queue(); q.Dead != wantDead || q.MessageCount != noisyBacklog {
			return fmt.Errorf("%d of %d jobs are dead", q.Dead, q.MessageCount)
		}
		return nil
	}))
}

func (n noisyTeam) purge() {
	_, err := n.api.PurgeQueue(n.b.Context(), noisyJobs)
	must(n.b, err)
	if left := n.queue().MessageCount; left != 0 {
		n.b.Fatalf("the purge has left %d jobs", left)
	}
}

// checkUsage fails unless the usage of the quota explains the outcomes of a flood.
func (n noisyTeam) checkUsage(m mistake, outcomes map[string]int) {
	list, err := admin.New(n.admin).Quotas(n.b.Context())
	must(n.b, err)
	quota, fits := list.Quotas[0], true
	switch {
	case m.storesSends():
		fits = quota.Bytes >= int64(outcomes[accepted])*megabyte && quota.Bytes < quota.MaxBytes
	case m.outcome == "queue_full":
		fits = quota.Bytes >= quota.MaxBytes && quota.Bytes < quota.MaxBytes+2*megabyte
	case m.outcome == "limit_reached":
		fits = quota.Objects == quota.MaxObjects
	case m.outcome == "forbidden":
		fits = quota.Bytes == 0
	}
	if !fits {
		n.b.Errorf("the flood should be %s, but got %v with the quota %+v", m.outcome, outcomes, quota)
	}
}
