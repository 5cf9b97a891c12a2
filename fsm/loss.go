package fsm

// protect notes that a queue gets a compensation or a once key. UntilMS can be 0.
func (s *state) protect(q *queue, untilMS int64) {
	s.touch(q)
	q.Rec.ProtectedMs = max(q.Rec.ProtectedMs, s.Now, untilMS)
}

func (q *queue) isProtectedAfter(checkedMS int64) bool {
	return checkedMS != 0 && q.Rec.ProtectedMs > checkedMS
}
