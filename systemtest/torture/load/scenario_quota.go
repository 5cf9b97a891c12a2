package load

import (
	"context"
	"fmt"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/client/admin"
	"github.com/fastqueue/fastqueue/systemtest/torture/history"
)

// drainTeam checks that a quota rejects the sends of a team, but lets its worker finish the jobs.
// Each job counts 103 bytes. The rest of the load stands for the other teams.
func (w *worker) drainTeam(ctx context.Context) {
	s := w.newScenario(ctx, "team-")
	prefix := s.name + "."
	s.name = prefix + "jobs"
	s.usage(prefix)
	s.withQueue(client.QueueSettings{}, func() {
		defer s.always(removeQuota(prefix))
		s.do(limitBytes(prefix, 200))
		s.do(s.send(client.Message{Body: "a"}, client.Message{Body: "b"}))
		s.expectError(client.CodeQueueFull, history.NotLinearizable, s.send(client.Message{Body: "x"}))
		s.expect(s.usage(prefix), "206 of 200", history.Stale)
		s.do(limitBytes(prefix, 1))
		s.finishNext("a", client.FollowUp{Queue: s.name, Message: client.Message{Body: "c"}})
		s.finishNext("b")
		s.finishNext("c")
		s.expect(s.usage(prefix), "0 of 1", history.Stale)
		s.do(s.send(client.Message{Body: "d"}))
	})
}

func limitBytes(prefix string, most int64) call {
	return func(ctx context.Context, api *client.Client) error {
		_, err := admin.New(api).SetQuota(ctx, prefix, admin.QuotaUpdate{MaxBytes: &most})
		return err
	}
}

func removeQuota(prefix string) call {
	return func(ctx context.Context, api *client.Client) error {
		err := admin.New(api).DeleteQuota(ctx, prefix)
		return ignoreIf(hasCode(err, client.CodeQuotaNotFound), err)
	}
}

// usage returns the open bytes and the limit of a quota. It stops the scenario while the cluster
// counts its jobs after an upgrade.
func (s *scenario) usage(prefix string) string {
	var list admin.QuotaList
	s.do(func(ctx context.Context, api *client.Client) (err error) {
		list, err = admin.New(api).Quotas(ctx)
		return err
	})
	s.stopped = s.stopped || list.Counting
	for _, q := range list.Quotas {
		if q.Prefix == prefix {
			return fmt.Sprintf("%d of %d", q.OpenBytes, q.MaxBytes)
		}
	}
	return "no quota"
}

// finishNext receives and deletes the next job, which must have this body.
func (s *scenario) finishNext(body string, next ...client.FollowUp) {
	d := s.take(s.name)
	s.expect(d.Body, body, history.Order)
	s.do(func(ctx context.Context, api *client.Client) error {
		return api.Delete(ctx, s.name, d.ReceiptHandle, next...)
	})
}
