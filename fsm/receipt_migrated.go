package fsm

import (
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/jobid"
)

// numberOf returns the number of the message of a receipt, which can be one of version 0.1.
func (s *state) numberOf(r *fsmpb.Receipt) uint64 {
	if s.nextNumber >= jobid.AfterMigrated && r.Number <= jobid.MaxMigratedSeq {
		return jobid.MigratedNumber(r.Queue, r.Number)
	}
	return r.Number
}
