package replica

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/fastqueue/fastqueue/fsm/errcode"
)

// A quorum check without responses must end. Readers that arrive in the meantime join the next one.
func TestReadIndexHasTimeout(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		asked := 0
		r := &readIndex{confirm: func(ctx context.Context) *errcode.Error {
			if asked++; asked == 1 {
				<-ctx.Done()
				return NotLeader("nobody answers")
			}
			return nil
		}}
		began := time.Now()
		var first, second time.Duration
		r.join(func(err *errcode.Error) {
			if first = time.Since(began); err == nil {
				t.Error("a round without answers confirms the leader")
			}
		})
		time.Sleep(readIndexTimeout / 2)
		r.join(func(err *errcode.Error) {
			if second = time.Since(began); err != nil {
				t.Errorf("the second round: %v", err)
			}
		})
		synctest.Wait()
		time.Sleep(readIndexTimeout)
		synctest.Wait()
		if first != readIndexTimeout || second != readIndexTimeout || asked != 2 {
			t.Errorf("answers after %s and %s from %d rounds, want two at %s", first, second, asked, readIndexTimeout)
		}
	})
}
