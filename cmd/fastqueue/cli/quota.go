package cli

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"unicode"

	"github.com/spf13/cobra"

	"github.com/fastqueue/fastqueue/client/admin"
	"github.com/fastqueue/fastqueue/internal/input"
)

// NoteCounting warns of sizes that are still incomplete.
func NoteCounting(c *cobra.Command, list admin.QuotaList) {
	if list.Counting {
		c.PrintErrln("The cluster is still counting the jobs from before its upgrade, so the sizes are too low.")
	}
}

// QuotaEffects returns a sentence for each thing that a quota rejects or deletes at its usage.
func QuotaEffects(q admin.Quota) (sentences []string) {
	add := func(applies bool, format string, args ...any) {
		if applies {
			sentences = append(sentences, fmt.Sprintf("The quota %q ", q.Prefix)+fmt.Sprintf(format, args...))
		}
	}
	add(q.Full, "is marked as full, so sends fail. To end that: fastqueue quota set %s --full=false", q.Prefix)
	add(q.MaxObjects > 0 && q.Objects >= q.MaxObjects,
		"has %d of %d queues, schedules and sets. They stay, but new ones are rejected.", q.Objects, q.MaxObjects)
	if q.MaxBytes == 0 {
		return sentences
	}
	add(q.OpenBytes >= q.MaxBytes,
		"has %s of unfinished jobs. They stay, but sends fail until they take less than %s.",
		ShownBytes(q.OpenBytes), ShownBytes(q.MaxBytes))
	add(q.OpenBytes >= 2*q.MaxBytes,
		"is at twice its limit or more, so it also holds back signals, schedules, follow-up jobs and children.")
	excess := min(q.FinishedBytes, q.Bytes-q.MaxBytes)
	add(excess > 0, "deletes %s of finished jobs with their results.", ShownBytes(excess))
	return sentences
}

// QuotaBytes reads the value of max_bytes. A small number needs a unit, because a quota of 5
// instead of 5GiB would delete all results of a team at once.
func QuotaBytes(text string) (int64, error) {
	n, err := input.SizeLimit(text)
	if err == nil && n > 0 && n <= 1024 && !strings.ContainsFunc(text, unicode.IsLetter) {
		return 0, fmt.Errorf("add a unit, such as %dMiB, or %[1]dB if you mean bytes", n)
	}
	return n, err
}

// QuotaTree has quotas by their prefixes.
type QuotaTree map[string]admin.Quota

// NewQuotaTree indexes a list of quotas.
func NewQuotaTree(list admin.QuotaList) QuotaTree {
	tree := QuotaTree{}
	for _, q := range list.Quotas {
		tree[q.Prefix] = q
	}
	return tree
}

// Covering returns the quota with the longest prefix of a name, or the zero value.
func (t QuotaTree) Covering(name string) admin.Quota {
	for ; name != ""; name = name[:len(name)-1] {
		if q, ok := t[name]; ok {
			return q
		}
	}
	return admin.Quota{}
}

// LiftedLimits returns a sentence for each quota that lacks a limit of the quota around it, and so
// frees its queues from that limit. One of the two prefixes must be relevant.
func (t QuotaTree) LiftedLimits(relevant func(prefix string) bool) (sentences []string) {
	for _, prefix := range slices.Sorted(maps.Keys(t)) {
		inner, outer := t[prefix], t.Covering(prefix[:len(prefix)-1])
		var lifted []string
		if inner.MaxBytes == 0 && outer.MaxBytes > 0 {
			lifted = append(lifted, "max_bytes")
		}
		if inner.MaxObjects == 0 && outer.MaxObjects > 0 {
			lifted = append(lifted, "max_objects")
		}
		if lifted != nil && (relevant(prefix) || relevant(outer.Prefix)) {
			sentences = append(sentences, fmt.Sprintf(
				"The quota %q has no %s, and the limit of %q does not apply to its queues. "+
					"Set a limit, copy it with \"fastqueue quota set %[1]s --keep-limits\", or run: fastqueue quota delete %[1]s",
				prefix, strings.Join(lifted, " or "), outer.Prefix))
		}
	}
	return sentences
}
