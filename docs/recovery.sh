#!/usr/bin/env bash
# Creates the incident of recovery.md on this machine: a topic with three replicas, of which one lacks a few records and one lacks many, both
# restarted since, and a leader that dies and whose disk is kept. Baton recovers partition 0. Kafka's own controller recovers partition 1, which
# is in the same state. What both have lost is then read from the kept disk. TestRecoveryPage in testbed/e2e/stories runs this file.
#
# It needs bash, Java, `baton`, and the `bin` directory of Kafka 2.5 to 3.9 in the PATH. Everything else is in one directory.
set -euo pipefail
trap 'for p in $(jobs -p); do kill -9 "$p" || true; done' EXIT

# ZooKeeper, three brokers and a Baton.
cd "${DIR:-$(mktemp -d)}"
read -r ZK B1 B2 B3 BATON ADMIN <<< "${PORTS:-2181 9091 9092 9093 9290 9190}"
printf '%s\n' "dataDir=$PWD/zookeeper" "clientPort=$ZK" tickTime=2000 admin.enableServer=false > zookeeper.properties
for n in 1 2 3; do
  port=B$n
  printf '%s\n' "broker.id=$n" "listeners=PLAINTEXT://127.0.0.1:${!port}" "log.dirs=$PWD/disk-$n" "zookeeper.connect=127.0.0.1:$ZK" \
    zookeeper.session.timeout.ms=6000 zookeeper.connection.timeout.ms=60000 "inter.broker.protocol.version=${PROTOCOL:-3.9}" \
    min.insync.replicas=1 replica.high.watermark.checkpoint.interval.ms=3600000 > "broker-$n.properties"
done
start() { kafka-server-start.sh "broker-$1.properties" >> "broker-$1.out" 2>&1 & echo $! > "broker-$1.pid"; }
crash() { kill -9 "$(cat "broker-$1.pid")"; }

zookeeper-server-start.sh zookeeper.properties > zookeeper.out 2>&1 &
start 1; start 2; start 3
export BATON_CONFIG=$PWD/broker-1.properties BATON_SET="node.id=2000001
listeners=PLAINTEXT://127.0.0.1:$BATON
controller.mode=active
admin.listener=127.0.0.1:$ADMIN
admin.socket=$PWD/admin.sock
journal.dir=$PWD/journal
backup.dir=$PWD/backup
leader.log.sample.interval.ms=1000"
until (: < "/dev/tcp/127.0.0.1/$ZK") 2> baton.out; do sleep 0.2; done
baton run > baton.out 2>&1 &
until [ "$(baton status 2> baton.err | grep -c ' connected  .*PLAINTEXT')" = 3 ]; do sleep 0.2; done

# The replicas are on 2, 3 and 1, in this order. All three have 60 records. Broker 3 stops, and 2 and 1 get 30 more. Broker 1 dies, and 2 gets the
# last 10 alone. Nothing is written for a while, and 2 dies. The in-sync replicas have acknowledged all records. The keys a and d go to partitions 0 and 1.
seeds=127.0.0.1:$B1,127.0.0.1:$B2,127.0.0.1:$B3
write() {
  for i in $(seq "$1" "$2"); do echo "a:$i"; echo "d:$i"; done | kafka-console-producer.sh --bootstrap-server "$seeds" --topic orders \
    --property parse.key=true --property key.separator=: --producer-property acks=all \
    --producer-property enable.idempotence=true --producer-property request.timeout.ms=30000 # on a slow machine, a shorter time causes duplicates
}
isr() { until baton explain orders-0 | grep -Eq "^ISR: +$1\$"; do sleep 0.2; done; }

kafka-topics.sh --bootstrap-server "$seeds" --create --topic orders --replica-assignment 2:3:1,2:3:1
isr '2, 3, 1'
write 1 60
kill "$(cat broker-3.pid)"
isr '2, 1'
write 61 90
crash 1
isr 2
write 91 100
sleep 45 # Baton gives an exact loss when the leader was idle for three times its session and sample interval (7 s), and 15 s more
crash 2
mv disk-2 kept
until baton explain orders-0 | grep -q '^Leader: *none'; do sleep 0.2; done
start 1; start 3
until [ "$(baton explain orders-0 | grep -c 'online, but not in the ISR')" = 2 ]; do sleep 0.2; done

# No replica leads, and the brokers that have restarted do not know which of their records are committed.
baton explain orders-0 | tee explain.txt
cat disk-1/replication-offset-checkpoint

# Kafka would elect 3, the first online replica. Baton refuses that, because 1 has more records.
until baton elect unclean orders-0 --candidate longest --dry-run -o json > plan.json; do sleep 0.2; done
baton elect unclean orders-0 --candidate first --yes || [ $? = 3 ]
baton elect unclean orders-0 --candidate longest --dry-run
baton elect unclean orders-0 --candidate longest --yes --accept-data-loss --reason 'broker 2 is dead'
baton why orders-0

# Kafka's own controller recovers partition 1.
baton handback --yes
kafka-configs.sh --bootstrap-server "$seeds" --alter --entity-type topics --entity-name orders --add-config unclean.leader.election.enable=true
until kafka-topics.sh --bootstrap-server "$seeds" --describe --topic orders > topic.txt && ! grep -q 'Leader: none' topic.txt; do sleep 0.2; done
cat topic.txt

# The records that are on the kept disk and on no leader any more: the numbers that Baton has shown before.
records() { kafka-dump-log.sh --print-data-log --files "$1/orders-$2/00000000000000000000.log" | sed -n 's/.* payload: //p' | sort > "$3"; }
lost() { records kept "$1" kept.txt; records "disk-$2" "$1" now.txt; comm -23 kept.txt now.txt | wc -l; }
echo "orders-0, led by 1 as Baton measured: $(lost 0 1) of 100 records are lost"
echo "orders-1, led by 3 as Kafka elected:  $(lost 1 3) of 100 records are lost"
