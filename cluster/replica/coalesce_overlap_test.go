package replica

import (
	"slices"
	"testing"
	"testing/synctest"

	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
)

func TestOverlappingEntriesDoNotShrink(t *testing.T) {
	send := proposal{data: []byte("send"), done: func(*fsmpb.Result, *errcode.Error) {}}
	ack, receive := send, send
	ack.patient, receive.leases = true, 1
	for name, c := range map[string]struct {
		first []proposal
		want  []int
	}{
		"a single job": {[]proposal{ack, send, receive}, []int{3, 1, 1, 1}},
		"three sends":  {[]proposal{send, send, send}, []int{3, 3, 3, 3}},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				l := &fakeLog{}
				writes, _ := newTestCoalescer(l)
				writes.isDistant = func() bool { return true }
				release := writes.hold()
				for _, p := range c.first {
					writes.submit(p)
				}
				release()
				for range 12 {
					synctest.Wait()
					writes.diskIsFree()
					writes.submit(send)
				}
				synctest.Wait()
				writes.close()
				var sizes []int
				for _, e := range l.entries {
					sizes = append(sizes, len(e.commands))
					e.done <- nil
				}
				if !slices.Equal(sizes, c.want) {
					t.Errorf("in flight are entries of %v commands, want %v", sizes, c.want)
				}
			})
		})
	}
}
