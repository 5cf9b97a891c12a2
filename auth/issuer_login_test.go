package auth

import (
	"errors"
	"net/netip"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/fastqueue/fastqueue/fsm/errcode"
)

func TestWrongCodesCannotFloodAProvider(t *testing.T) {
	address := func(i int) netip.Addr { return netip.AddrFrom4([4]byte{192, 0, 2, byte(i)}) }
	for addresses, perSecond := range map[int]int32{1: 1, 250: exchangeLanes} {
		synctest.Test(t, func(t *testing.T) {
			limit, began := newExchangeLimit(), time.Now()
			var reached, busy atomic.Int32
			var flood sync.WaitGroup
			for i := range 1_000 {
				flood.Go(func() {
					err := limit.run(t.Context(), "sso", address(i%addresses), func() error { reached.Add(1); return errors.New("wrong code") })
					if errcode.Has(err, CodeBusy) {
						busy.Add(1)
					}
				})
			}
			flood.Wait()
			if most := perSecond * int32(1+time.Since(began)/time.Second); reached.Load() == 0 || reached.Load() > most || reached.Load()+busy.Load() != 1_000 {
				t.Errorf("%d addresses: %d codes reached the provider in %s, and %d were told to wait", addresses, reached.Load(), time.Since(began), busy.Load())
			}
		})
	}
}

func TestRightCodesDoNotWait(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		limit, began, flooder := newExchangeLimit(), time.Now(), netip.MustParseAddr("2001:db8::")
		if err := limit.run(t.Context(), "sso", flooder, func() error { return errors.New("wrong code") }); err == nil {
			t.Fatal("the error is lost")
		}
		office := flooder
		for limit.laneOf("sso", office) == limit.laneOf("sso", flooder) {
			office = office.Next()
		}
		for range 100 {
			if err := limit.run(t.Context(), "sso", office, func() error { return nil }); err != nil || time.Since(began) > 0 {
				t.Fatalf("%v after %s", err, time.Since(began))
			}
		}
	})
}
