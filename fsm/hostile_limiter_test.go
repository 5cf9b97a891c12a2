package fsm

import "github.com/fastqueue/fastqueue/fsm/fsmpb"

// hostileLimiters returns an entry with limiters and members that no handler creates. r belongs to a leased job of q0.
func hostileLimiters(r *fsmpb.Receipt) []byte {
	create := func(name string, s *fsmpb.QueueSettings) *fsmpb.Command {
		return &fsmpb.Command{Op: &fsmpb.Command_CreateQueue{CreateQueue: &fsmpb.CreateQueue{Name: name, Settings: s}}}
	}
	const most = 1<<32 - 1
	pause := &fsmpb.PauseRequest{Seconds: most}
	e := &fsmpb.Entry{NowMs: 100}
	for _, c := range []*fsmpb.Command{
		create("", &fsmpb.QueueSettings{Limiter: 7}),
		create("plain", &fsmpb.QueueSettings{MaxLength: 1}),
		create("l", &fsmpb.QueueSettings{Limiter: 1, MaxLeased: 1<<64 - 1, MaxPerPeriod: most, MaxPerPeriodPerGroup: 1, RatePeriodS: most}),
		create("own", &fsmpb.QueueSettings{LimitedBy: "own"}),
		create("both", &fsmpb.QueueSettings{Limiter: 1, Topic: 1, DeduplicationWindowS: 1}),
		joinLimiter("l", "l"), joinLimiter("q0", "l"), receive("q0", 10), receive("l", 1), send("l", 1), purgeQueue("l"),
		returnJobs("q0", &fsmpb.MessageReturn{Receipt: r, Pause: pause, NotBegun: true}),
		receive("q0", 1), deleteQueue("l"), joinLimiter("q0", ""), deleteQueue(""), deleteQueue("l"),
	} {
		c.Principal = &fsmpb.Principal{User: 1, Version: 1}
		e.Commands = append(e.Commands, encode(c))
	}
	return encode(e)
}
