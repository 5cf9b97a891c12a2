package cluster

import (
	"fmt"
	"slices"
	"strings"
)

// PausedText describes View.Paused for operators.
const PausedText = `All queues, schedules and timers are paused since the restore, until you run "fastqueue cluster resume".`

// summary describes the health of the cluster for operators: whether it works, which nodes are
// down, and how many more may fail.
func summary(v View) string {
	var down, low []string
	voters, up, degraded := 0, 0, v.TimeAheadMs > 0 || len(v.ForeignPeers) > 0
	for _, m := range v.Members {
		if m.DiskLow {
			low = append(low, m.Name)
		}
		degraded = degraded || (m.DiskLow || m.Damaged) && !m.Standby || m.DiskSlow && m.Leader
		switch {
		case !m.Voter:
		case m.Up:
			voters, up = voters+1, up+1
		default:
			voters++
			down = append(down, m.Name)
		}
	}
	needed := voters/2 + 1
	counted := fmt.Sprintf("%d of %d voter%s up", up, voters, plural(voters))
	var s []string
	switch {
	case voters == 0:
		return "Not in the cluster yet: this node does not know the members."
	case v.Leader == "" && up < needed:
		s = append(s, fmt.Sprintf("No leader. %s, %d are needed: %s %s down.", counted, needed, enumerate(down), isOrAre(len(down))))
	case v.Leader == "":
		s = append(s, fmt.Sprintf("No leader. %s, %d are needed: an election is in progress, or the nodes cannot reach each other.", counted, needed))
	default:
		if len(down) > 0 {
			counted += " (" + enumerate(down) + " " + isOrAre(len(down)) + " down)"
		}
		spare := v.FailureTolerance()
		numbers := fmt.Sprintf("%s. You can lose %d node%s.", counted, spare, plural(spare))
		hasUnready := len(v.ReadinessProblems()) > 0 && !v.WritesStalled() // during a stall, all followers can lag
		degraded = degraded || len(down) > 0 || hasUnready
		switch {
		case degraded && v.WritesStalled(): // Monitors match the beginning, so a stall must not hide "Degraded."
			s = append(s, "Degraded.", numbers, "Stalled.")
		case degraded:
			s = append(s, "Degraded.", numbers)
		case v.WritesStalled():
			s = append(s, "Stalled.", numbers)
		default:
			s = append(s, "Healthy.", numbers)
		}
	}
	s = append(s, v.MemberProblems()...)
	s = append(s, v.ReadinessProblems()...)
	if len(v.ForeignPeers) > 0 {
		s = append(s, v.PeerProblem())
	} else if voters == 1 {
		s = append(s, "With two more nodes, the cluster would survive the loss of one.")
	}
	if v.Paused {
		s = append(s, PausedText)
	}
	s = append(s, standbySummary(v)...)
	s = append(s, lowDisks(v, low, voters)...)
	if v.TimeAheadMs > 0 {
		s = append(s, v.TimeProblem())
	}
	return strings.Join(s, " ")
}

// WritesStalled reports whether the writes through a node fail although there is a leader.
func (v View) WritesStalled() bool {
	return slices.ContainsFunc(v.Members, func(m MemberView) bool { return m.WritesStalled })
}

// MemberProblems describes the members that respond but limp, for operators.
func (v View) MemberProblems() (sentences []string) {
	var stalled, hanging []string
	for _, m := range v.Members {
		if m.WritesStalled {
			stalled = append(stalled, m.Name)
		}
		if m.Up && m.DiskWriteP99Ms >= 1000 {
			hanging = append(hanging, m.Name)
		}
		if m.Damaged {
			sentences = append(sentences, "Damaged file on "+m.Name+": it writes no backups, and its log names the file.")
		}
		if m.DiskSlow {
			sentences = append(sentences, "Slow disk on "+m.Name+".")
		}
	}
	if len(stalled) > 0 {
		stall := "Writes through " + enumerate(stalled) + " have failed for ten seconds or more."
		if len(hanging) > 0 {
			stall += " Some disk writes take over a second on " + enumerate(hanging) + "."
		}
		return append([]string{stall}, sentences...)
	}
	return sentences
}

// lowDisks lists the nodes with low disks and the consequence.
func lowDisks(v View, low []string, voters int) []string {
	if len(low) == 0 {
		return nil
	}
	count := 0
	for _, m := range v.Members {
		if m.Voter && m.DiskLow {
			count++
		}
	}
	s := "Disk low on " + enumerate(low)
	if count > voters/2 {
		s += ": the cluster rejects sends until most nodes have free space"
	}
	return []string{s + "."}
}

// enumerate joins names like "a, b and c".
func enumerate(names []string) string {
	if len(names) < 2 {
		return strings.Join(names, "")
	}
	last := len(names) - 1
	return strings.Join(names[:last], ", ") + " and " + names[last]
}

func plural(n int) string {
	if n == 1 {
		return ""
	}
	return "s"
}

func isOrAre(n int) string {
	if n == 1 {
		return "is"
	}
	return "are"
}
