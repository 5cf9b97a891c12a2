package fsm

import (
	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/internal/jobstate"
)

// In SQS, a worker that is slower than its lease can still delete its message, although another worker has received it since.
// Programs rely on that: without it, a slow job runs forever. A lenient receipt therefore stays valid after later deliveries, and
// after its message has died. It only deletes, and never changes the lease of another delivery.

// earlier finds the message of a lenient receipt that received has rejected with err, and the queue that has it now. It returns
// no queue if the receipt is not valid.
func (s *state) earlier(q *queue, r *fsmpb.Receipt, err *fsmpb.Error) (*queue, jobstate.Message) {
	if !r.GetLenient() || err.Code != errcode.ReceiptSuperseded || q.IsFIFO() {
		return nil, jobstate.Message{}
	}
	in, m := s.locate(q, s.numberOf(r))
	if r.Delivery <= m.Voided() || r.Delivery > m.Deliveries || in != q && (m.Source != q.Rec.Name || m.State == jobstate.Leased) {
		return nil, jobstate.Message{}
	}
	return in, m
}

// deleteEarlier deletes the message of a receipt that was rejected with err, if the receipt is lenient and valid.
func (s *state) deleteEarlier(q *queue, r *fsmpb.Receipt, result string, err *fsmpb.Error) *fsmpb.Error {
	in, m := s.earlier(q, r, err)
	if in == nil || m.HasSends || m.IsSaga() { // only the latest worker can say what it has read or committed
		return err
	}
	s.finish(in, &m, jobstate.Done, result)
	s.countEnd(in, &m, &in.activity.Deleted)
	return noError
}

// unlessEarlier returns the result of a change of a lease whose receipt was rejected with err.
func (s *state) unlessEarlier(q *queue, r *fsmpb.Receipt, err *fsmpb.Error) *fsmpb.Error {
	if in, _ := s.earlier(q, r, err); in != nil {
		return noError
	}
	return err
}
