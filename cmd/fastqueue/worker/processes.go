package worker

import (
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"github.com/fastqueue/fastqueue/cmd/fastqueue/cli"
)

// Each command has a session of its own. A process group would not do, because programs such as
// timeout and shells with job control begin new groups.

func sessionAttributes() *syscall.SysProcAttr {
	attributes := cli.ChildAttributes()
	attributes.Setpgid, attributes.Setsid = false, true
	return attributes
}

// signalSession sends a signal to each process group of a session, and returns the groups that exist.
func signalSession(session int, signal syscall.Signal) (reached []int) {
	groups := map[int]bool{session: true}
	for _, pid := range processIDs() {
		if id, err := unix.Getsid(pid); err == nil && id == session {
			if group, err := unix.Getpgid(pid); err == nil {
				groups[group] = true
			}
		}
	}
	for group := range groups {
		if syscall.Kill(-group, signal) == nil {
			reached = append(reached, group)
		}
	}
	return reached
}

// endSession sends SIGTERM to all processes of a job, and SIGKILL to those that are left after a delay or the second signal.
func (r *runner) endSession(session int, delay time.Duration, exited <-chan error) {
	if !isClosed(r.hurry) {
		signalSession(session, syscall.SIGTERM)
	}
	r.awaitSession(session, delay, exited)
	signalSession(session, syscall.SIGKILL) // usually no process is left
}

// awaitSession returns when a job has no processes, after a time, or after the second signal. exited has a value once the shell has ended.
func (r *runner) awaitSession(session int, limit time.Duration, exited <-chan error) {
	for end := time.Now().Add(limit); !isClosed(r.hurry) && time.Now().Before(end); time.Sleep(jobPoll) {
		groups := signalSession(session, 0)
		if len(groups) == 0 {
			return
		}
		// As the first process of a container, the worker inherits the children of the shell, and must collect them.
		for _, group := range groups {
			for collects := len(exited) > 0; collects; {
				pid, _ := syscall.Wait4(-group, nil, syscall.WNOHANG, nil)
				collects = pid > 0
			}
		}
	}
}
