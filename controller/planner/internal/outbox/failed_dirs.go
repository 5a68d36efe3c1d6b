package outbox

// stopFailedReplica queues a StopReplica for a replica in a failed log directory, as Kafka's controller does. On brokers 2.4 and 2.5, only
// that ends the writes which were waiting for followers when the directory failed. Newer brokers ignore the request.
//
// A leader is stopped after its replacement, when it has rejected that LeaderAndIsr, too. Other replicas may have led until just before, or
// under the previous controller.
func (q *brokerQueue) stopFailedReplica(slot int32) {
	mayBeOld := q.settings.LeadersWriteISR
	if _, p := q.image.At(slot); mayBeOld && p.State.Leader != q.id {
		q.stopReplica.Add(slot)
	}
}
