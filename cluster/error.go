package cluster

import (
	"errors"
	"time"

	"github.com/fastqueue/fastqueue/cluster/backup"
	"github.com/fastqueue/fastqueue/cluster/clusterpb"
	"github.com/fastqueue/fastqueue/cluster/replica"
	"github.com/fastqueue/fastqueue/fsm/errcode"
)

// Codes of errors of the cluster. The unexported ones are used between members only.
const (
	CodeNoLeader        = "no_leader"
	CodeNoLeaderToRead  = "no_leader.read"
	CodeNodeRemoved     = "no_leader.removed"
	CodeStandby         = "no_leader.standby"
	CodeOverloaded      = replica.CodeOverloaded
	CodeTimeout         = replica.CodeTimeout
	CodeOutcomeUnknown  = replica.CodeOutcomeUnknown
	CodeExpired         = replica.CodeExpired
	CodeNotTransferred  = replica.CodeNotTransferred
	CodeTransferUnknown = replica.CodeTransferUnknown
	CodeDiskLow         = errcode.DiskLow
	CodeMemberNotFound  = "member_not_found" // for a removal or a leadership transfer
	CodeNoSuchMember    = "member_not_found.named"
	CodeMajorityAtRisk  = "majority_at_risk" // the request could leave the cluster without a quorum
	CodeOnlyVoter       = "majority_at_risk.only_voter"
	CodeVotersDown      = "majority_at_risk.voters_down"
	CodeNoOtherVoter    = "majority_at_risk.no_other_voter"
	CodeTargetNotVoter  = "majority_at_risk.target_not_voter"
	CodeTargetStandby   = "majority_at_risk.target_standby"
	CodeTargetDown      = "majority_at_risk.target_down"
	CodeTargetStopping  = "majority_at_risk.target_stopping"
	CodeTargetDiskLow   = "majority_at_risk.target_disk_low" // in MiB
	CodeTargetDamaged   = "majority_at_risk.target_damaged"
	CodeBackupRunning   = backup.CodeRunning
	CodeDamaged         = backup.CodeDamaged
	CodeNoTestClock     = "no_test_clock"
	CodeAdvanceTimeout  = "advance_timeout"
	CodeAdvanceRunning  = "busy.advance"
	codeNotLeader       = replica.CodeNotLeader // ask the leader
	codeRefused         = "refused"             // a retry does not help
	codeRemoved         = "removed"             // the sender was removed from the cluster
)

// diskRetry is the time after which clients may retry a send when disks are low.
const diskRetry = 10 * time.Second

// final reports whether an immediate retry would not help.
func final(e *errcode.Error) bool { return e.Code != codeNotLeader && e.PublicCode() != CodeTimeout }

// orUnknown marks an error as unknown if an earlier attempt may have been applied.
func orUnknown(e *errcode.Error, unknown bool) *errcode.Error {
	if !unknown || e.Unknown {
		return e
	}
	explained := *e
	explained.Unknown = true
	return &explained
}

func errRefused(reason string) *errcode.Error {
	return &errcode.Error{Code: codeRefused, Cause: errors.New(reason)}
}

func failureOf(e *errcode.Error) *clusterpb.Failure {
	f := &clusterpb.Failure{Code: e.Code, Count: e.Count, Limit: e.Limit, Names: e.Names, Unknown: e.Unknown}
	if e.Cause != nil {
		f.Cause = e.Cause.Error()
	}
	return f
}

func fromFailure(f *clusterpb.Failure) *errcode.Error {
	e := &errcode.Error{Code: f.Code, Count: f.Count, Limit: f.Limit, Names: f.Names, Unknown: f.Unknown}
	if f.Cause != "" {
		e.Cause = errors.New(f.Cause)
	}
	if f.Code == CodeDiskLow {
		e.RetryAfter = diskRetry
	}
	return e
}
