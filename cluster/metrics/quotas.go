package metrics

import (
	"github.com/prometheus/client_golang/prometheus"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
)

var (
	descQuotaBytes = queueDescs.add("quota_bytes",
		"Bytes of the jobs under the quota by state: open or finished.", "prefix", "state")
	descQuotaMaxBytes = queueDescs.add("quota_max_bytes",
		"Limit of the quota for bytes, or 0 if there is none.", "prefix")
	descQuotaObjects = queueDescs.add("quota_objects",
		"Queues, schedules and open sets under the quota.", "prefix")
	descQuotaMaxObjects = queueDescs.add("quota_max_objects",
		"Limit of the quota for objects, or 0 if there is none.", "prefix")
	descQuotaFull = queueDescs.add("quota_full",
		"1 if an admin has marked the quota as full, otherwise 0.", "prefix")
	descQuotaTrimming = queueDescs.add("quota_trimming",
		"1 if the quota has deleted finished jobs in the last 15 minutes, otherwise 0.", "prefix")
)

// showQuotas needs no limit on series, because only admins create quotas.
func showQuotas(out chan<- prometheus.Metric, all *fsmpb.QuotaList) {
	for _, q := range all.GetQuotas() {
		gauge(out, descQuotaBytes, float64(q.OpenBytes), q.Prefix, "open")
		gauge(out, descQuotaBytes, float64(q.FinishedBytes), q.Prefix, "finished")
		gauge(out, descQuotaMaxBytes, float64(q.MaxBytes), q.Prefix)
		gauge(out, descQuotaObjects, float64(q.Objects), q.Prefix)
		gauge(out, descQuotaMaxObjects, float64(q.MaxObjects), q.Prefix)
		gauge(out, descQuotaFull, boolValue(q.Full), q.Prefix)
		gauge(out, descQuotaTrimming, boolValue(q.Trimming), q.Prefix)
	}
}
