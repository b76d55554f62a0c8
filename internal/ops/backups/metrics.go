package backups

import "github.com/prometheus/client_golang/prometheus"

var (
	lastSuccessMetric = prometheus.NewDesc("driftless_backup_last_success_timestamp_seconds",
		"When the newest verified backup of this cluster at the destination was taken, in seconds since 1970; 0 if none was found.", nil, nil)
	intervalMetric = prometheus.NewDesc("driftless_backup_interval_seconds", "The backup-every setting.", nil, nil)
	failuresMetric = prometheus.NewDesc("driftless_backup_failures_total",
		"Failures of this server to take, verify, list or delete backups.", nil, nil)
)

// Describe implements [prometheus.Collector].
func (*Schedule) Describe(to chan<- *prometheus.Desc) {
	to <- lastSuccessMetric
	to <- intervalMetric
	to <- failuresMetric
}

// Collect implements [prometheus.Collector]. The last success is left out until the first listing has ended, so that a restart
// does not look like a lack of backups.
func (s *Schedule) Collect(to chan<- prometheus.Metric) {
	if seconds := s.lastSuccess.Load(); seconds >= 0 {
		to <- prometheus.MustNewConstMetric(lastSuccessMetric, prometheus.GaugeValue, float64(seconds))
	}
	to <- prometheus.MustNewConstMetric(intervalMetric, prometheus.GaugeValue, s.config.Every.Seconds())
	to <- prometheus.MustNewConstMetric(failuresMetric, prometheus.CounterValue, float64(s.failures.Load()))
}
