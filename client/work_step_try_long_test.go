//go:build long

package client_test

import (
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/client"
)

func TestStepUsesATryAtTheTimeLimit(t *testing.T) {
	onBothProtocols(t, client.QueueSettings{}, func(s *stepScene) {
		s.work(s.queue, client.WorkerOptions{TimeLimit: time.Second}, waitBesideHang(make(chan struct{}, 100)))
		s.ends(client.Dead, `"pay" has failed: `+client.ErrTimeLimit.Error())
	})
}
