package metrics

import "github.com/prometheus/client_golang/prometheus"

// descriptions lists the metrics of a collector. Only the initialization of the package adds any.
type descriptions []*prometheus.Desc

var nodeDescs, queueDescs descriptions

func (all *descriptions) add(name, help string, labels ...string) *prometheus.Desc {
	d := prometheus.NewDesc("fastqueue_"+name, help, labels, nil)
	*all = append(*all, d)
	return d
}

func (all *descriptions) describe(out chan<- *prometheus.Desc) {
	for _, d := range *all {
		out <- d
	}
}

// gauge sends one value.
func gauge(out chan<- prometheus.Metric, d *prometheus.Desc, value float64, labels ...string) {
	out <- prometheus.MustNewConstMetric(d, prometheus.GaugeValue, value, labels...)
}

func boolValue(yes bool) float64 {
	if yes {
		return 1
	}
	return 0
}
