package manifest

import (
	"maps"

	"github.com/fastqueue/fastqueue/client/admin"
	"github.com/fastqueue/fastqueue/cmd/fastqueue/cli"
)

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
