package manifest

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/client/admin"
	"github.com/fastqueue/fastqueue/cmd/fastqueue/cli"
	"github.com/fastqueue/fastqueue/fsm/limits"
	"github.com/fastqueue/fastqueue/httpd"
)

func quotaKind() *kind {
	return &kind{
		section: "quotas", noun: "quota", adminOnly: true, omitEmpty: true, parallel: 4,
		fields: []field{
			{name: "prefix", required: true,
				help: `The start of the names of its queues, such as "ads.". The longest prefix applies.`},
			{name: "max_bytes", form: sizeLimit, max: limits.MaxQuotaValue, initial: int64(0),
				help: "The size of all jobs, such as 5GiB. 0 means no limit."},
			{name: "max_objects", form: number, max: limits.MaxQuotaValue, initial: int64(0),
				help: "The number of queues, schedules and open sets. 0 means no limit."},
			{name: "full", form: toggle, ownRule: true,
				help: "Whether all sends of producers are rejected. If it is missing, it stays as it is."},
		},
		check: func(e *entry) error { return httpd.CheckQuotaPrefix(e.name) },
		list:  listQuotas, plan: planQuota, prune: pruneQuota, export: exportQuota,
	}
}

func listQuotas(ctx context.Context, api *client.Client) ([]object, error) {
	list, err := admin.New(api).Quotas(ctx)
	if err != nil {
		return nil, err
	}
	return objectsOf(list.Quotas)
}

func planQuota(p *planner, e *entry) {
	have := p.find(quotas, e.name)
	_, lines := differences(quotas.fields, have, e.object)
	after := p.forecast.after[e.name]
	change := admin.QuotaUpdate{MaxBytes: &after.MaxBytes, MaxObjects: &after.MaxObjects, IfVersion: p.versionOf(have)}
	if full, given := e.object["full"].(bool); given && full != after.Full {
		lines = append(lines, fmt.Sprintf("full: %t -> %t", after.Full, full))
		after.Full, change.Full = full, &full
	}
	p.plan.Notes = append(p.plan.Notes, cli.QuotaEffects(after)...)
	action := "update"
	switch {
	case have == nil:
		action, lines = "create", nil
	case len(lines) == 0:
		return
	}
	// Longer prefixes come first. Otherwise a small "ads." would cover the queues of a large
	// "ads.video." for a moment, and delete their finished jobs.
	p.add(action, e.name, lines, -len(e.name), func(ctx context.Context) error {
		_, err := admin.New(p.api).SetQuota(ctx, e.name, change)
		return err
	})
}

// checkQuotas reports lifted limits, and any quota that has no room for what the run creates.
func (p *planner) checkQuotas(f *quotaForecast) {
	inFile := func(prefix string) bool { return p.byName[quotas][prefix] != nil }
	p.plan.Notes = append(p.plan.Notes, f.after.LiftedLimits(inFile)...)
	for _, prefix := range slices.Sorted(maps.Keys(f.grows)) {
		needed, limit := f.needed[prefix], f.unpruned[prefix].MaxObjects
		switch {
		case limit == 0:
		case needed > limit:
			at := cmp.Or(p.byName[quotas][prefix], f.grows[prefix]).start
			p.problems.add(at, "the quota %s needs room for at least %d queues and schedules, "+
				"but max_objects is %d: raise it, or delete some first", prefix, needed, limit)
		case needed+f.unlisted[prefix] > limit: // no error, because these can end at any moment
			p.noteOnce(fmt.Sprintf("The quota %q may reject a part of this run: open sets, temporary queues "+
				"or queues that you cannot see take %d of its %d objects.", prefix, f.unlisted[prefix], limit))
		}
	}
}

func pruneQuota(p *planner, quota object) {
	prefix := quota.text("prefix")
	if quota.on("full") {
		p.note(prefix, "is not in the file, but stays, because an admin has marked it as full")
		return
	}
	// Shorter prefixes go first, so that they never take over the queues of longer ones.
	p.add("delete", prefix, nil, len(prefix), func(ctx context.Context) error {
		return unless(admin.New(p.api).DeleteQuota(ctx, prefix), client.CodeQuotaNotFound)
	})
}

func exportQuota(_ *exporter, quota object) object {
	if !quota.on("full") { // "full: false" would undo what an admin sets later
		delete(quota, "full")
	}
	return quota
}

// quotaForecast says what each quota will cover. Adding or pruning a quota moves queues between
// quotas. The forecast does not move temporary queues and sets, which the planner does not list.
type quotaForecast struct {
	after    cli.QuotaTree     // the limits after the run, with the usage of today's queues
	needed   map[string]int64  // queues and schedules by prefix, before anything is pruned
	grows    map[string]*entry // by prefix, a queue or a schedule that the run creates
	unpruned cli.QuotaTree     // the limits while the run creates them
	unlisted map[string]int64  // objects by prefix that the planner does not list
}

func forecastQuotas(p *planner) *quotaForecast {
	before, unlisted := cli.QuotaTree{}, map[string]int64{}
	for _, o := range p.lists[quotas] {
		prefix := o.text("prefix")
		unlisted[prefix] = o.number("objects")
		before[prefix] = withLimits(admin.Quota{
			Full: o.on("full"), Objects: o.number("objects"), Bytes: o.number("bytes"),
			OpenBytes: o.number("open_bytes"), FinishedBytes: o.number("finished_bytes"),
		}, o)
	}
	unpruned := maps.Clone(before)
	for _, e := range p.sections[quotas] {
		unpruned[e.name] = withLimits(before[e.name], e.object)
	}
	f := &quotaForecast{maps.Clone(unpruned), map[string]int64{}, map[string]*entry{}, unpruned, unlisted}
	maps.DeleteFunc(f.after, func(prefix string, q admin.Quota) bool {
		return p.Prune && !q.Full && p.byName[quotas][prefix] == nil
	})
	for k, queueField := range map[*kind]string{queues: "name", schedules: "queue"} {
		for _, o := range p.lists[k] {
			queue := o.text(queueField)
			unlisted[before.Covering(queue).Prefix]--
			f.count(before.Covering(queue).Prefix, o, -1)
			f.count(f.after.Covering(queue).Prefix, o, 1)
			if p.byName[k][k.nameOf(o)] == nil {
				f.needed[unpruned.Covering(queue).Prefix]++
			}
		}
		for _, e := range p.sections[k] {
			prefix := unpruned.Covering(e.text(queueField)).Prefix
			f.needed[prefix]++
			if p.find(k, e.name) == nil {
				f.grows[prefix] = e
			}
		}
	}
	return f
}

func withLimits(q admin.Quota, o object) admin.Quota {
	q.Prefix = o.text("prefix")
	q.MaxBytes, q.MaxObjects = o.number("max_bytes"), o.number("max_objects")
	return q
}

// count adds a queue or a schedule to the usage of a quota, or with the sign -1 removes it.
func (f *quotaForecast) count(prefix string, o object, sign int64) {
	q, ok := f.after[prefix]
	if !ok {
		return
	}
	q.Objects += sign
	q.Bytes += sign * o.number("bytes")
	q.FinishedBytes += sign * o.number("finished_bytes")
	q.OpenBytes = q.Bytes - q.FinishedBytes
	f.after[prefix] = q
}
