//go:build system

package libraries

import (
	"context"
	"strings"
	"sync/atomic"
	"time"

	"github.com/fastqueue/fastqueue/client"
)

// stopAndSend corrects two orders: Ada's while it waits, and Bob's while its charge runs. Refunds
// are late, and a card covers only one order, so the corrected one must wait for the refund.
func stopAndSend(s *scene) {
	var refundsAreDown atomic.Bool
	refundsAreDown.Store(true)
	slowCharge, finishCharge := context.WithCancel(s.t.Context())
	defer finishCharge()
	s.api.set(func(_ context.Context, c apiCall) reaction {
		switch {
		case c.action == "refund" && refundsAreDown.Load():
			return down
		case c.action != "charge":
		case c.order == "bob.wrong":
			<-slowCharge.Done()
		case strings.HasSuffix(c.order, ".right") && s.api.bank.accounts()[orderKey(c.order)+".wrong"] == paidOrder:
			return refused
		}
		return works
	})
	s.open("shop")
	s.place("ada.wrong")
	s.advance(0)
	s.place("bob.wrong")
	s.awaitBegins("charge", []string{"bob.wrong"}, 1)

	for _, customer := range []string{"ada", "bob"} {
		_, err := s.admin.Stop(s.t.Context(), checkoutQueue, client.ByKey(customer), "wrong address")
		must(s.t, err)
		s.place(customer + ".right")
		s.approve(customer + ".right")
	}
	finishCharge()
	s.advance(10 * time.Second)
	s.want(paidOrder, "ada.wrong", "bob.wrong")

	refundsAreDown.Store(false)
	s.advance(time.Minute)
	s.want(refundedOrder, "ada.wrong", "bob.wrong")
	s.want(shippedOrder, "ada.right", "bob.right")
	s.wantNoJobs()
}
