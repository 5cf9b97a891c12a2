package cli

import (
	"errors"
	"fmt"
	"net/http"
	"syscall"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/cluster"
)

// The exit codes of the program. Scripts depend on them, so their meaning never changes.
const (
	ExitFailed      = 1
	ExitUsage       = 2
	ExitNotFound    = 3
	ExitDenied      = 4
	ExitUnavailable = 5
	ExitConflict    = 6
	ExitPartly      = 7
	ExitUnknown     = 8
	ExitDead        = 9
	ExitCancelled   = 10
	ExitTimeout     = 11
	ExitDiffers     = 12
)

// ExitMeaning is one line of "fastqueue help exit-codes".
type ExitMeaning struct {
	Code    int
	Meaning string
}

// ExitMeanings are all codes that the program ends with.
func ExitMeanings() []ExitMeaning {
	return []ExitMeaning{
		{0, "success"},
		{ExitFailed, "failed; the error message explains why"},
		{ExitUsage, "a flag, argument, variable or configuration file is wrong; nothing was changed"},
		{ExitNotFound, "the queue, message, set, user, API key, node or join token does not exist"},
		{ExitDenied, "not logged in, or not allowed"},
		{ExitUnavailable, "no leader, overloaded or not reachable; nothing was changed, so try again"},
		{ExitConflict, "conflict: a name is taken, a queue is full, a limit is reached or a stop is too late"},
		{ExitPartly, "partly done; the error message explains which part"},
		{ExitUnknown, "the outcome is unknown: check it before you try again"},
		{ExitDead, "the job that the command has waited for is dead, or a member of the set is"},
		{ExitCancelled, "that job, set or member was cancelled or has expired"},
		{ExitTimeout, "the time to wait is over; the job or set has not ended, and you can wait again"},
		{ExitDiffers, "apply --dry-run has found differences between the file and the cluster"},
		{cluster.ExitBug, "a log entry cannot be applied because of a bug; the error message says what to do"},
		{cluster.ExitStorage, "a disk is full or failed"},
		{cluster.ExitDiverged, "the state of this node differs from that of two others; see its log"},
	}
}

// exitError is an error that names the exit code of the process.
type exitError struct {
	error
	code int
}

// WithExitCode makes the process end with a code if err reaches main.
func WithExitCode(err error, code int) error { return exitError{err, code} }

func (e exitError) Unwrap() error { return e.error }

// ExitCode is the exit code of the process.
func (e exitError) ExitCode() int { return e.code }

// Usage marks an error of the command line or the configuration. nil stays nil.
func Usage(err error) error {
	if err == nil {
		return nil
	}
	return WithExitCode(err, ExitUsage)
}

// Partly marks an error after a part of the work was done. nil stays nil.
func Partly(err error) error {
	if err == nil {
		return nil
	}
	return WithExitCode(err, ExitPartly)
}

// AfterSome returns partly(err) if something was done before the error.
func AfterSome(done int, err error) error {
	if done > 0 {
		return Partly(err)
	}
	return err
}

// StoppedError is the error of a command that the user stopped before it had an effect. It is not
// printed.
type StoppedError struct{}

func (StoppedError) Error() string { return "stopped" }

// IsQuiet reports whether an error is not printed.
func IsQuiet(err error) bool {
	_, quiet := errors.AsType[StoppedError](err)
	return quiet
}

// ExitCode returns the exit code for an error.
func ExitCode(err error) int {
	if err == nil {
		return 0
	}
	if e, ok := errors.AsType[exitError](err); ok {
		return e.code
	}
	if _, ok := errors.AsType[*cluster.StorageError](err); ok {
		return cluster.ExitStorage
	}
	if e, ok := errors.AsType[*client.Error](err); ok {
		return requestErrorCode(e)
	}
	for _, failure := range []error{syscall.ENOSPC, syscall.EDQUOT, syscall.EIO, syscall.EROFS} {
		if errors.Is(err, failure) {
			return cluster.ExitStorage
		}
	}
	return ExitFailed
}

// requestErrorCode returns the exit code for a request that failed.
func requestErrorCode(e *client.Error) int {
	switch {
	case e.Outcome == client.Unknown:
		return ExitUnknown
	case e.Unavailable():
		return ExitUnavailable
	case e.Status == http.StatusRequestEntityTooLarge, e.Status == http.StatusRequestHeaderFieldsTooLarge:
		return ExitUsage
	case e.Code == client.CodeBadResponse:
		return ExitFailed
	case e.Status == http.StatusBadRequest:
		return ExitUsage
	case e.Status == http.StatusNotFound:
		return ExitNotFound
	case e.Status == http.StatusUnauthorized, e.Status == http.StatusForbidden:
		return ExitDenied
	case e.Status == http.StatusConflict, e.Status == http.StatusTooManyRequests:
		return ExitConflict
	case e.Status == http.StatusInsufficientStorage:
		return cluster.ExitStorage
	case e.Status >= http.StatusInternalServerError:
		return ExitUnavailable
	}
	return ExitFailed
}

// WithOutcomeHint says that a failed request may have taken effect. The text of a node only describes the last attempt.
// A command that has partly succeeded gives its own advice.
func WithOutcomeHint(err error) error {
	if e, ok := errors.AsType[*client.Error](err); ok && e.Outcome == client.Unknown && ExitCode(err) == ExitUnknown {
		return fmt.Errorf("%w. The request may have taken effect, so check that before you repeat it", err)
	}
	return err
}

// explainedError is an error with a better text.
type explainedError struct {
	error
	text string
}

// Explained replaces the text of an error, and keeps its exit code.
func Explained(err error, text string) error { return explainedError{err, text} }

func (e explainedError) Error() string { return e.text }

func (e explainedError) Unwrap() error { return e.error }

func HasCode(err error, code string) bool {
	e, ok := errors.AsType[*client.Error](err)
	return ok && e.Code == code
}
