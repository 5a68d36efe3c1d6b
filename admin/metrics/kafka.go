package metrics

import (
	"time"

	"github.com/prometheus/client_golang/prometheus"
)

// Kafka's controller states, the values of its ControllerState gauge. Each event belongs to one of them. All except Idle
// and UpdateMetadataResponseReceived have a timer.
const (
	StateIdle                           = 0
	StateControllerChange               = 1
	StateBrokerChange                   = 2
	StateTopicChange                    = 3
	StateTopicDeletion                  = 4
	StateAlterPartitionReassignment     = 5
	StateAutoLeaderBalance              = 6
	StateManualLeaderBalance            = 7
	StateControlledShutdown             = 8
	StateISRChange                      = 9
	StateLeaderAndISRResponseReceived   = 10
	StateLogDirChange                   = 11
	StateControllerShutdown             = 12
	StateUncleanLeaderElectionEnable    = 13
	StateTopicUncleanElectionEnable     = 14
	StateListPartitionReassignment      = 15
	StateUpdateMetadataResponseReceived = 16
	StateUpdateFeatures                 = 17
)

// timers are the names of the states' timers. For historical reasons, the timer of BrokerChange is called LeaderElection.
var timers = map[int]string{
	StateControllerChange: "controllerchange", StateBrokerChange: "leaderelection", StateTopicChange: "topicchange",
	StateTopicDeletion: "topicdeletion", StateAlterPartitionReassignment: "partitionreassignment",
	StateAutoLeaderBalance: "autoleaderbalance", StateManualLeaderBalance: "manualleaderbalance",
	StateControlledShutdown: "controlledshutdown", StateISRChange: "isrchange",
	StateLeaderAndISRResponseReceived: "leaderandisrresponsereceived", StateLogDirChange: "logdirchange",
	StateControllerShutdown: "controllershutdown", StateUncleanLeaderElectionEnable: "uncleanleaderelectionenable",
	StateTopicUncleanElectionEnable: "topicuncleanleaderelectionenable",
	StateListPartitionReassignment:  "listpartitionreassignment", StateUpdateFeatures: "updatefeatures",
}

// migrationZK is the value of ZkMigrationState for a cluster that is not migrating to KRaft. Brokers always export it.
const migrationZK = 4

type kafkaSet struct {
	active, state, queueSizeEvents, totalQueue                                             prometheus.Gauge
	queueTime, processingTime, zkLatency                                                   prometheus.Summary
	queueSize                                                                              *prometheus.GaugeVec
	requestQueueTime                                                                       *prometheus.SummaryVec
	unclean, disconnects, expires, syncConnects, authFailures, readOnlyConnects, saslAuths prometheus.Counter
	timers                                                                                 map[int]prometheus.Summary
}

func (s *Set) initKafka() {
	const controller = "kafka_controller_kafkacontroller_"
	const inactive = " (0 unless active)"
	k := &s.kafka
	s.names = &exporterNames{set: s}
	gauge := func(name, help string) prometheus.Gauge {
		g := s.gauge(controller+name, help)
		s.names.add(controller+name+"_value", controller+name, "Bitnami's chart", g, true)
		return g
	}
	k.active = gauge("activecontrollercount", "1 if this Baton is the active controller.")
	s.gaugeOf[&s.exported.Offline] = gauge("offlinepartitionscount", "Partitions without a leader"+inactive+".")
	s.gaugeOf[&s.exported.PreferredImbalance] = gauge("preferredreplicaimbalancecount", "Partitions whose leader is not the preferred leader"+inactive+".")
	k.state = gauge("controllerstate", "State of the controller, with Kafka's numbers; 0 is idle.")
	s.gaugeOf[&s.exported.Topics] = gauge("globaltopiccount", "Topics"+inactive+".")
	s.gaugeOf[&s.exported.Partitions] = gauge("globalpartitioncount", "Partitions"+inactive+".")
	s.gaugeOf[&s.exported.TopicsToDelete] = gauge("topicstodeletecount", "Topics marked for deletion"+inactive+".")
	s.gaugeOf[&s.exported.ReplicasToDelete] = gauge("replicastodeletecount", "Replicas that are pending deletion"+inactive+".")
	s.gaugeOf[&s.exported.TopicsIneligibleToDelete] = gauge("topicsineligibletodeletecount", "Topics marked for deletion that cannot be deleted at the moment"+inactive+".")
	s.gaugeOf[&s.exported.ReplicasIneligibleToDelete] = gauge("replicasineligibletodeletecount", "Replicas pending deletion that cannot be deleted at the moment"+inactive+".")
	s.gaugeOf[&s.exported.Brokers] = gauge("activebrokercount", "Registered brokers"+inactive+".")
	gauge("fencedbrokercount", "Always 0: only KRaft controllers fence brokers.")
	gauge("zkmigrationstate", "Always 4: not migrating to KRaft.").Set(migrationZK)

	const events = "kafka_controller_controllereventmanager_"
	k.queueSizeEvents = s.gauge(events+"eventqueuesize", "Events in the controller's queue.")
	k.queueTime = s.summary(events+"eventqueuetimems", "Time that an event waited in the controller's queue, in ms.")
	k.processingTime = s.summary(events+"eventqueueprocessingtimems", "Time to process an event, in ms.")

	const channels = "kafka_controller_controllerchannelmanager_"
	k.totalQueue = s.gauge(channels+"totalqueuesize", "LeaderAndIsr, UpdateMetadata and StopReplica requests waiting to be sent to all brokers.")
	k.queueSize = s.gauges(channels+"queuesize", "LeaderAndIsr, UpdateMetadata and StopReplica requests waiting to be sent to the broker.", "broker_id")
	k.requestQueueTime = s.summaries(channels+"requestrateandqueuetimems",
		"Time that a LeaderAndIsr, UpdateMetadata or StopReplica request waited before it was sent, in ms. Baton builds a request only when "+
			"the broker has answered the last one, so a backlog shows in queuesize instead.", "broker_id")

	const stats = "kafka_controller_controllerstats_"
	k.unclean = s.counter(stats+"uncleanleaderelections_total", "Unclean leader elections: the new leader was not in the ISR.")
	s.names.add(stats+"uncleanleaderelectionspersec_count", stats+"uncleanleaderelections_total", "Bitnami's chart", k.unclean, false)
	s.names.add(stats+"uncleanleaderelectionspersec_total", stats+"uncleanleaderelections_total", "Strimzi's metrics reporter", k.unclean, false)
	s.names.recent = prometheus.NewDesc(stats+"uncleanleaderelectionspersec", "Recent unclean leader elections: 0 if there was none for 5 minutes "+
		"(only while active, and for 5 minutes after an unclean election).", nil, nil)
	k.timers = make(map[int]prometheus.Summary, len(timers))
	for state, name := range timers {
		k.timers[state] = s.summary(stats+name+"rateandtimems", "Time to process an event of this type, in ms.")
	}

	const session = "kafka_server_sessionexpirelistener_zookeeper"
	counter := func(name, help string) prometheus.Counter {
		c := s.counter(session+name+"_total", help)
		s.names.add(session+name+"persec", session+name+"_total", "the exporters of Confluent and Grafana Cloud", c, false)
		return c
	}
	k.disconnects = counter("disconnects", "Lost connections to ZooKeeper.")
	k.expires = counter("expires", "Expired ZooKeeper sessions.")
	k.syncConnects = counter("syncconnects", "Connections to ZooKeeper that were established.")
	k.authFailures = counter("authfailures", "Failed authentications with ZooKeeper.")
	k.readOnlyConnects = counter("readonlyconnects", "Connections to a ZooKeeper server in read-only mode.")
	k.saslAuths = counter("saslauthentications", "SASL authentications with ZooKeeper.")
	k.zkLatency = s.summary("kafka_server_zookeeperclientmetrics_zookeeperrequestlatencyms", "Latency of requests to ZooKeeper, in ms.")
	register(s, s.names)
}

// Counts are the values of Kafka's controller gauges. Like Kafka's controller, the loop updates them after each event.
type Counts struct {
	Topics, Partitions, Offline, PreferredImbalance, Brokers, Reassigning              int
	TopicsToDelete, ReplicasToDelete                                                   int
	TopicsIneligibleToDelete, ReplicasIneligibleToDelete, UnderMinISR, UnderReplicated int
	// OfflineWithLive counts offline partitions that have a replica on a registered broker.
	OfflineWithLive int
	// Forgotten counts the brokers of which an operator has said that they will not return.
	Forgotten int
	// Registered has the registered brokers (true) and the offline brokers that host replicas (false).
	Registered map[int32]bool
}

// SetCounts sets the gauges of topics, partitions and brokers. They are exported only while the role is Active, because a
// former controller would report outdated values.
func (s *Set) SetCounts(c Counts) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.counts = c
	s.export()
}

// export updates the gauges from s.counts. s.mu must be locked.
func (s *Set) export() {
	s.exported = s.counts
	if v := s.own.verdict.now.Load(); v != nil && v.UnderMinISR != nil {
		s.exported.UnderMinISR = *v.UnderMinISR
	}
	if !s.active {
		s.exported = Counts{}
	}
	for count, gauge := range s.gaugeOf {
		gauge.Set(float64(*count))
	}
	s.exportRegistered(s.exported.Registered)
}

// ControllerState records what the loop is doing, one of the State constants.
func (s *Set) ControllerState(state int) { s.kafka.state.Set(float64(state)) }

// EventQueueSize records the number of events in the queue.
func (s *Set) EventQueueSize(n int) { s.kafka.queueSizeEvents.Set(float64(n)) }

// EventQueueTime records how long an event waited in the queue.
func (s *Set) EventQueueTime(d time.Duration) { s.kafka.queueTime.Observe(millis(d)) }

// EventHandled records how long it took to process an event, by its state. The time also counts as busy time of the loop.
func (s *Set) EventHandled(state int, d time.Duration) {
	s.kafka.processingTime.Observe(millis(d))
	if t := s.kafka.timers[state]; t != nil {
		t.Observe(millis(d))
	}
	s.own.loopBusy.Add(max(d, 0).Seconds())
}

// ChannelQueueSize records how many requests wait to be sent to a broker.
func (s *Set) ChannelQueueSize(broker int32, n int) {
	s.kafka.queueSize.WithLabelValues(id(broker)).Set(float64(n))
	s.mu.Lock()
	defer s.mu.Unlock()
	s.kafka.totalQueue.Add(float64(n - s.queues[broker]))
	s.queues[broker] = n
}

// RequestQueueTime records how long a control request waited before it was first sent.
func (s *Set) RequestQueueTime(broker int32, d time.Duration) {
	s.kafka.requestQueueTime.WithLabelValues(id(broker)).Observe(millis(d))
}

// ZooKeeper returns the metrics that package zkstore updates.
func (s *Set) ZooKeeper() ZooKeeper { return ZooKeeper{&s.kafka, &s.own} }

// ZooKeeper has the metrics of ZooKeeper sessions and requests.
type ZooKeeper struct {
	k *kafkaSet
	o *ownSet
}

// RequestLatency records how long a request took.
func (z ZooKeeper) RequestLatency(d time.Duration) { z.k.zkLatency.Observe(millis(d)) }

// SyncConnected counts an established connection.
func (z ZooKeeper) SyncConnected() { z.k.syncConnects.Inc() }

// Disconnected counts a lost connection. The session may still be valid.
func (z ZooKeeper) Disconnected() { z.k.disconnects.Inc() }

// Expired counts an expired session.
func (z ZooKeeper) Expired() { z.k.expires.Inc() }

// AuthFailed counts a failed authentication.
func (z ZooKeeper) AuthFailed() { z.k.authFailures.Inc() }

// SaslAuthenticated counts a login with SASL.
func (z ZooKeeper) SaslAuthenticated() { z.k.saslAuths.Inc() }

// ImageRequest counts a request for the standby cache, and the znodes that it reads.
func (z ZooKeeper) ImageRequest(znodes int) {
	z.o.imageRequests.Inc()
	z.o.imageReads.Add(float64(znodes))
}

// ImageReceived counts a message from ZooKeeper for the standby cache.
func (z ZooKeeper) ImageReceived(bytes int, event bool) {
	z.o.imageBytes.Add(float64(bytes))
	if event {
		z.o.imageEvents.Inc()
	}
}

// ImageLost counts a standby cache that was discarded.
func (z ZooKeeper) ImageLost() { z.o.imageLosses.Inc() }

// Loaded counts a takeover that has the cluster's state: warm from the standby cache, otherwise read from ZooKeeper.
func (z ZooKeeper) Loaded(warm bool) {
	kind := "cold"
	if warm {
		kind = "warm"
	}
	z.o.claimLoads.WithLabelValues(kind).Inc()
}
