package main

// How it measures.
//
// One ZooKeeper is a process of its own, with Kafka's JVM flags and without forceSync: an fsync would penalize the controller that writes more
// often. Partitions have three replicas, topics 50 partitions. Each stub broker has a session of its own, accepts LeaderAndIsr 7,
// UpdateMetadata 8 and StopReplica, notes when the first and the last byte arrived, answers success at once, and evaluates what it was sent when no
// stub has received anything for 0.2 s. One real broker 3.9.1 hosts nothing: it is the controller, or runs idle beside Baton, so that both pay for
// its metadata cache. Each controller has a standby: a second such broker, or a second Baton whose cache is current. Only "single" has none.
// A scenario begins with all replicas in sync and the preferred ones leading, and ends when the last stub has everything.
//
//	scenario                    the clock starts when                          and ends when
//	failover                    /controller is deleted; the same process       all stubs have LeaderAndIsr for their replicas, and
//	                            claims again, with nothing read before: the    UpdateMetadata for everything
//	                            standby and the idle broker are stopped
//	failover, warm standby      the active Baton is stopped (SIGSTOP) and      the same, from another Baton
//	                            /controller deleted
//	broker lost                 a stub's session is closed                     the others know that it leads nothing (new leaders) and is in no ISR
//	  new leaders know          the same                                       each new leader has its LeaderAndIsr
//	  metadata names live       the same                                       the others' metadata names no other leaders: clients look there
//	    leaders only
//	  clients find a new leader the same                                       one broker's metadata names it; the mean of partitions and brokers
//	controlled shutdown         ControlledShutdown 3 is sent                   it is answered with nothing left, and the others know
//	create many topics, or      CreateTopics is sent                           it is answered, and all stubs know the leaders
//	  a large one
//	delete them                 DeleteTopics is sent                           it is answered, and ZooKeeper has none of them
//	  new leaders know after    a stub's session is closed, after 10 or 60 %   each new leader has its LeaderAndIsr; only under Baton
//	    a crash                 of that time
//	all brokers restart         the last stub is registered again; all had     all replicas and all brokers' metadata know a leader of each
//	                            crashed at once, and the controller had        partition
//	                            processed that
//	  leaders know              the same                                       each partition has a leader, whose broker was sent that
//	ZooKeeper outage            ZooKeeper answers again after 22 s (SIGSTOP);  all stubs know a leader of each partition; figures: how many partitions
//	                            all sessions have expired, stubs never         had none, and the longest time of one
//	                            stopped and register within a second
//
// The scenario "memory" is for Batons with a standby, and has no clock. It reports the processor time and the peak resident memory of the
// active Baton in parts that follow each other: two idle times (-idle), three failovers to the standby, three pages on which each broker is
// selected, the loss of a broker, and these pages again. The part "all" is the highest peak of either Baton.
//
// With -real-costs, a stub sleeps for the time that a real broker needs for a LeaderAndIsr (simbroker.RealCosts), and has its states only
// afterwards.
//
// "First told" is the arrival of the first byte of the first LeaderAndIsr with a new state. It includes ZooKeeper's share: ending the session and
// sending the event. Baton's own phases (baton_phase_seconds) begin when Baton has the event. CPU seconds are counted for each process until
// the scenario's end, so without what a standby reads afterwards. Requests are those that ZooKeeper counted. Live heap during a scenario is the maximum after Go's own collections
// (gctrace), so it is missing where there was none; Kafka's cannot be read during a scenario without stopping the broker.
//
// Stubs answer ListOffsets, Fetch and OffsetForLeaderEpoch for the replicas that LeaderAndIsr has named since they started, as brokers do
// (package replicalogs). Each log has 1,000 records in batches of 16 KiB. When all brokers restart, the second half is of the leader epoch
// before the crash. With -damaged N, the preferred replica of every Nth partition has then lost its last 100 records. A partition counts as
// offline while no broker's last LeaderAndIsr makes that broker its leader, and during the outage also while any broker's metadata names no
// leader.
//
// After a lost broker and a controlled shutdown, the run fails if leader, ISR, leader epoch or the JSON's version of any partition state
// differs between controllers. After a restart of the cluster and an outage, each partition must have a leader in the ISR; ISRs
// depend on the order in which sessions ended.
//
// "Kafka tuned" has 1,000 requests to ZooKeeper in flight instead of 10, and its controller logs at WARN. It plays failover, lost and shutdown.
// Seconds are medians, with the worst in brackets. If other processes used more than 0.2 cores in the two seconds before a run, the ratio of CPU
// seconds decides, and the table says so. Each controller first loses a broker, Baton twice, which does not count:
// JVMs are slow at first. ZooKeeper has had four writes or more for each partition by then.
//
// "job" is Baton while `baton reassign` moves one replica of 27 % of the partitions: 27,000 steps at 100,000. It plays failover, warm
// and lost. Stubs report 100 GB for each log, and the new replicas grow at the job's rate, so the first copies run during all scenarios.
// After each failover, the run fails unless the active Baton has the whole job, with copies and throttles.
//
// With -against, the order of the two Batons changes with each run. The noise is the difference of one Baton to itself, between the first and the second
// half of its runs; it takes four runs.
//
// Limits: two cores are shared by ZooKeeper, the controller, the stubs and the rig. Loopback and a ZooKeeper that does not sync cost at most some tenths of
// a millisecond a request. Real brokers need time for what they are sent. Peaks of resident memory depend on when collectors run. Failovers are measured
// with a JVM that has done the same before; Kafka's first claim includes its start as a broker.
