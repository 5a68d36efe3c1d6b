package metrics

import (
	"time"

	"github.com/prometheus/client_golang/prometheus"
)

type standbyMetrics struct {
	imageWarm, imageAge, imagePartitions, imagePending              prometheus.Gauge
	imageRequests, imageReads, imageBytes, imageEvents, imageLosses prometheus.Counter
	claimLoads, compared                                            *prometheus.CounterVec
}

func newStandbyMetrics(s *Set) standbyMetrics {
	const image = "Standby cache (topics and partition states that a standby keeps for a takeover): "
	return standbyMetrics{
		imageWarm:       s.gauge("baton_image_warm", image+"1 if it is complete, so that a takeover does not have to read all topics (0 when active)."),
		imageAge:        s.gauge("baton_image_age_seconds", image+"time since it was last known to match ZooKeeper, in seconds, -1 if there is none."),
		imagePartitions: s.gauge("baton_image_partitions", image+"number of partitions."),
		imagePending:    s.gauge("baton_image_dirty_znodes", image+"changed znodes that have not been read again yet."),
		imageRequests:   s.counter("baton_image_requests_total", image+"requests to ZooKeeper."),
		imageReads:      s.counter("baton_image_reads_total", image+"znodes read."),
		imageBytes:      s.counter("baton_image_received_bytes_total", image+"bytes received from ZooKeeper."),
		imageEvents:     s.counter("baton_image_events_total", image+"watch events received."),
		imageLosses:     s.counter("baton_image_losses_total", image+"times that it was discarded after a lost connection, or could not be built."),
		compared:        newCompared(s),
		claimLoads:      s.counters("baton_claim_loads_total", "Takeovers by this Baton: warm (used the standby cache) or cold (read everything from ZooKeeper).", "image"),
	}
}

// Image records the state of the standby cache.
func (s *Set) Image(warm bool, age time.Duration, partitions, dirty int) {
	o := &s.own
	o.imageWarm.Set(bit(warm))
	o.imageAge.Set(-1)
	if warm {
		o.imageAge.Set(age.Seconds())
	}
	o.imagePartitions.Set(float64(partitions))
	o.imagePending.Set(float64(dirty))
}
