# Alert rules for a Kafka cluster whose controller is Baton. docs/monitoring.md describes how to scrape Baton.
#
# Expressions leave out the labels that differ between the hosts or pods of one cluster, and keep all others. So they work for several
# clusters, whichever label tells these apart. All rules have the same list. If your Prometheus adds another such label, such as rack:
#
#   sed -i 's/without (instance,/without (instance, rack,/' alerts.yml
#
# Tests: promtool test rules alerts_test.yml
groups:
  - name: baton
    rules:
      # These two say what the web page and `baton status` say. The others are for single numbers.
      - alert: BatonVerdictCritical
        expr: |
          max(baton_verdict)
          without (instance, pod, container, endpoint, service, node, pod_name, pod_ip, node_name, node_ip, kubernetes_pod_name, kubernetes_node, controller_revision_hash, pod_template_hash, statefulset_kubernetes_io_pod_name, apps_kubernetes_io_pod_index, topology_kubernetes_io_zone, strimzi_io_pod_name, strimzi_io_pool_name)
          == 2
        for: 1m
        labels: {severity: critical}
        # Each watching Baton has a verdict, and the words are those of the first one with this severity. A series with more labels than
        # the others belongs to another cluster.
        annotations: &verdict
          summary: >-
            {{ $cluster := "" }}{{ range $name, $text := $labels }}{{ $cluster = printf "%s%s=%q," $cluster $name $text }}{{ end -}}
            {{ $query := "baton_verdict_info{%s} and ignoring (verdict_impact, verdict_summary, verdict_advice) baton_verdict == %v" -}}
            {{ $info := "" }}{{ range printf $query $cluster $value | query | sortByLabel "instance" -}}
            {{ if or (not $info) (lt (len .Labels) (len $info)) }}{{ $info = .Labels }}{{ end }}{{ end -}}
            {{ with $info }}{{ .verdict_summary }}{{ end }}
          description: >-
            {{ $cluster := "" }}{{ range $name, $text := $labels }}{{ $cluster = printf "%s%s=%q," $cluster $name $text }}{{ end -}}
            {{ $query := "baton_verdict_info{%s} and ignoring (verdict_impact, verdict_summary, verdict_advice) baton_verdict == %v" -}}
            {{ $info := "" }}{{ range printf $query $cluster $value | query | sortByLabel "instance" -}}
            {{ if or (not $info) (lt (len .Labels) (len $info)) }}{{ $info = .Labels }}{{ end }}{{ end -}}
            {{ with $info }}{{ .verdict_advice }} (from {{ .instance }}){{ end }}

      # This rule and those for offline brokers and partitions leave out what a step of `baton restart` does with its operator's consent.
      - alert: BatonVerdictWarning
        expr: |
          max(baton_verdict unless baton_verdict_planned == 1)
          without (instance, pod, container, endpoint, service, node, pod_name, pod_ip, node_name, node_ip, kubernetes_pod_name, kubernetes_node, controller_revision_hash, pod_template_hash, statefulset_kubernetes_io_pod_name, apps_kubernetes_io_pod_index, topology_kubernetes_io_zone, strimzi_io_pod_name, strimzi_io_pool_name)
          == 1
        for: 15m
        labels: {severity: warning}
        annotations: *verdict

      # This rule looks back, because a target that has left service discovery has no series at all, not even "up".
      - alert: BatonNoneRunning
        expr: |
          count(last_over_time(baton_build_info[7d]))
          without (instance, pod, container, endpoint, service, node, pod_name, pod_ip, node_name, node_ip, kubernetes_pod_name, kubernetes_node, controller_revision_hash, pod_template_hash, statefulset_kubernetes_io_pod_name, apps_kubernetes_io_pod_index, topology_kubernetes_io_zone, strimzi_io_pod_name, strimzi_io_pool_name, version, commit, go)
          unless count(baton_build_info)
          without (instance, pod, container, endpoint, service, node, pod_name, pod_ip, node_name, node_ip, kubernetes_pod_name, kubernetes_node, controller_revision_hash, pod_template_hash, statefulset_kubernetes_io_pod_name, apps_kubernetes_io_pod_index, topology_kubernetes_io_zone, strimzi_io_pod_name, strimzi_io_pool_name, version, commit, go)
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: No Baton of this cluster is running, or Prometheus reaches none.
          description: >-
            Without Baton, the cluster has no crash detection, no comparison of logs, no backups of ZooKeeper, and no alerts from the verdict.
            Start the Batons, and run `baton status`. If you have removed them on purpose or changed their labels, silence this alert for
            seven days, after which it ends.

      - alert: BatonNoActiveController
        expr: |
          sum(
            kafka_controller_kafkacontroller_activecontrollercount_value or kafka_controller_kafkacontroller_activecontrollercount
          )
          without (instance, pod, container, endpoint, service, node, pod_name, pod_ip, node_name, node_ip, kubernetes_pod_name, kubernetes_node, controller_revision_hash, pod_template_hash, statefulset_kubernetes_io_pod_name, apps_kubernetes_io_pod_index, topology_kubernetes_io_zone, strimzi_io_pod_name, strimzi_io_pool_name)
          == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: The cluster has no active controller.
          description: >-
            No partition gets a new leader if a broker fails. Check that a Baton runs and reaches ZooKeeper: `baton status`.

      - alert: BatonReplacedByBroker
        expr: |
          max(baton_replaced_by_broker)
          without (instance, pod, container, endpoint, service, node, pod_name, pod_ip, node_name, node_ip, kubernetes_pod_name, kubernetes_node, controller_revision_hash, pod_template_hash, statefulset_kubernetes_io_pod_name, apps_kubernetes_io_pod_index, topology_kubernetes_io_zone, strimzi_io_pod_name, strimzi_io_pool_name)
          == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: A broker is the controller, and no longer a Baton.
          description: >-
            Baton has failed several times, or cannot work with the brokers. `baton status` says why. Run `baton takeover`.

      - alert: BatonSeveralActiveControllers
        expr: |
          sum(
            kafka_controller_kafkacontroller_activecontrollercount_value or kafka_controller_kafkacontroller_activecontrollercount
          )
          without (instance, pod, container, endpoint, service, node, pod_name, pod_ip, node_name, node_ip, kubernetes_pod_name, kubernetes_node, controller_revision_hash, pod_template_hash, statefulset_kubernetes_io_pod_name, apps_kubernetes_io_pod_index, topology_kubernetes_io_zone, strimzi_io_pod_name, strimzi_io_pool_name)
          > 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $value }} instances report that they are the active controller."
          description: >-
            Brokers only accept requests of the one with the highest controller epoch. `baton status` shows which one ZooKeeper has. If this
            alert continues, two clusters may have the same labels.

      - alert: BatonOfflinePartitions
        expr: |
          max(kafka_controller_kafkacontroller_offlinepartitionscount)
          without (instance, pod, container, endpoint, service, node, pod_name, pod_ip, node_name, node_ip, kubernetes_pod_name, kubernetes_node, controller_revision_hash, pod_template_hash, statefulset_kubernetes_io_pod_name, apps_kubernetes_io_pod_index, topology_kubernetes_io_zone, strimzi_io_pod_name, strimzi_io_pool_name)
          > 0
          unless max(kafka_controller_kafkacontroller_offlinepartitionscount)
          without (instance, pod, container, endpoint, service, node, pod_name, pod_ip, node_name, node_ip, kubernetes_pod_name, kubernetes_node, controller_revision_hash, pod_template_hash, statefulset_kubernetes_io_pod_name, apps_kubernetes_io_pod_index, topology_kubernetes_io_zone, strimzi_io_pod_name, strimzi_io_pool_name)
          <= max(baton_restart_accepted_offline_partitions)
          without (instance, pod, container, endpoint, service, node, pod_name, pod_ip, node_name, node_ip, kubernetes_pod_name, kubernetes_node, controller_revision_hash, pod_template_hash, statefulset_kubernetes_io_pod_name, apps_kubernetes_io_pod_index, topology_kubernetes_io_zone, strimzi_io_pod_name, strimzi_io_pool_name)
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $value }} {{ if eq $value 1.0 }}partition has{{ else }}partitions have{{ end }} no leader."
          description: >-
            Clients can neither read nor write them. `baton explain --offline` shows why, and what brings them online.

      - alert: BatonOfflinePartitionsWithLiveReplica
        expr: |
          max(baton_offline_with_live_replica_partitions)
          without (instance, pod, container, endpoint, service, node, pod_name, pod_ip, node_name, node_ip, kubernetes_pod_name, kubernetes_node, controller_revision_hash, pod_template_hash, statefulset_kubernetes_io_pod_name, apps_kubernetes_io_pod_index, topology_kubernetes_io_zone, strimzi_io_pod_name, strimzi_io_pool_name)
          > 0
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "An operator can bring {{ $value }} {{ if eq $value 1.0 }}offline partition{{ else }}offline partitions{{ end }} online now."
          description: >-
            They have a live replica that is not in sync. `baton elect unclean TOPIC-PARTITION --candidate longest --dry-run` shows how many
            records would be lost. Nothing is lost if an in-sync replica comes online instead.

      # increase() misses what was counted before the first scrape of the last hour, as after an outage of the whole site. So this rule and
      # those for alarms also compare with the last value before that hour.
      - alert: BatonRecordsLost
        expr: |
          sum(
            increase(baton_lost_records_total[1h]) > 0
            or (baton_lost_records_total > 0 unless baton_lost_records_total == last_over_time(baton_lost_records_total[7d] offset 1h))
          )
          without (instance, pod, container, endpoint, service, node, pod_name, pod_ip, node_name, node_ip, kubernetes_pod_name, kubernetes_node, controller_revision_hash, pod_template_hash, statefulset_kubernetes_io_pod_name, apps_kubernetes_io_pod_index, topology_kubernetes_io_zone, strimzi_io_pod_name, strimzi_io_pool_name)
          > 0
        labels: {severity: critical}
        annotations:
          summary: Acknowledged records were lost.
          description: >-
            The log of the active Baton names the partition and the offsets. `baton history --since 2h` shows the elections before that.

      - alert: BatonUncleanElection
        expr: |
          max(kafka_controller_controllerstats_uncleanleaderelectionspersec)
          without (instance, pod, container, endpoint, service, node, pod_name, pod_ip, node_name, node_ip, kubernetes_pod_name, kubernetes_node, controller_revision_hash, pod_template_hash, statefulset_kubernetes_io_pod_name, apps_kubernetes_io_pod_index, topology_kubernetes_io_zone, strimzi_io_pod_name, strimzi_io_pool_name)
          > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} {{ if eq $value 1.0 }}partition has{{ else }}partitions have{{ end }} a leader that was not in sync."
          description: >-
            Records may be lost. `baton history --since 1h` names the partitions. This alert ends five minutes after the last such election.

      - alert: BatonBrokerOffline
        expr: |
          min(baton_broker_registered unless baton_broker_restarting)
          without (instance, pod, container, endpoint, service, node, pod_name, pod_ip, node_name, node_ip, kubernetes_pod_name, kubernetes_node, controller_revision_hash, pod_template_hash, statefulset_kubernetes_io_pod_name, apps_kubernetes_io_pod_index, topology_kubernetes_io_zone, strimzi_io_pod_name, strimzi_io_pool_name)
          == 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Broker {{ $labels.broker }} is offline and has replicas."
          description: >-
            Its partitions have fewer replicas. Start it, or move its replicas to other brokers. `baton status` shows since when it is offline.

      - alert: BatonBrokerFalseAlarm
        expr: |
          sum(
            increase(baton_broker_false_alarms_total[1h]) > 0
            or (baton_broker_false_alarms_total > 0
              unless baton_broker_false_alarms_total == last_over_time(baton_broker_false_alarms_total[7d] offset 1h))
          )
          without (instance, pod, container, endpoint, service, node, pod_name, pod_ip, node_name, node_ip, kubernetes_pod_name, kubernetes_node, controller_revision_hash, pod_template_hash, statefulset_kubernetes_io_pod_name, apps_kubernetes_io_pod_index, topology_kubernetes_io_zone, strimzi_io_pod_name, strimzi_io_pool_name)
          > 0
        labels: {severity: warning}
        annotations:
          summary: "Broker {{ $labels.broker }} accepted no connections for a time, although it was running."
          description: >-
            Other replicas have taken over its partitions. Check its listener, its limit of open files, and firewalls. `baton history --since 2h`
            shows when.

      # This rule looks back, because such a broker works most of the time, and each Baton may miss a scrape.
      - alert: BatonBrokerKeepsStopping
        expr: |
          max(max_over_time(baton_broker_repeated_stops[15m]))
          without (instance, pod, container, endpoint, service, node, pod_name, pod_ip, node_name, node_ip, kubernetes_pod_name, kubernetes_node, controller_revision_hash, pod_template_hash, statefulset_kubernetes_io_pod_name, apps_kubernetes_io_pod_index, topology_kubernetes_io_zone, strimzi_io_pod_name, strimzi_io_pool_name)
          > 0
        labels: {severity: warning}
        annotations:
          summary: "Broker {{ $labels.broker }} has stopped {{ $value }} times in a row."
          description: >-
            Neither `baton restart` nor a drain has announced that. Read in its log and in that of its supervisor why it ends.

      - alert: BatonUnderMinISR
        expr: |
          max(baton_under_min_isr_partitions unless baton_under_min_isr_partitions <= baton_restart_accepted_under_min_isr_partitions)
          without (instance, pod, container, endpoint, service, node, pod_name, pod_ip, node_name, node_ip, kubernetes_pod_name, kubernetes_node, controller_revision_hash, pod_template_hash, statefulset_kubernetes_io_pod_name, apps_kubernetes_io_pod_index, topology_kubernetes_io_zone, strimzi_io_pod_name, strimzi_io_pool_name)
          > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} {{ if eq $value 1.0 }}partition has{{ else }}partitions have{{ end }} fewer in-sync replicas than min.insync.replicas."
          description: Brokers reject writes with acks=all to them. `baton status` shows offline and lagging brokers.

      - alert: BatonBrokerRejectsState
        expr: |
          max(baton_untold_partitions)
          without (instance, pod, container, endpoint, service, node, pod_name, pod_ip, node_name, node_ip, kubernetes_pod_name, kubernetes_node, controller_revision_hash, pod_template_hash, statefulset_kubernetes_io_pod_name, apps_kubernetes_io_pod_index, topology_kubernetes_io_zone, strimzi_io_pod_name, strimzi_io_pool_name)
          > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Broker {{ $labels.broker }} has not confirmed the state of {{ $value }} partition{{ if ne $value 1.0 }}s{{ end }}."
          description: It may not know which partitions it leads. `baton status` shows the reason.

      - alert: BatonBrokerStalled
        expr: |
          max(baton_broker_stalled_seconds)
          without (instance, pod, container, endpoint, service, node, pod_name, pod_ip, node_name, node_ip, kubernetes_pod_name, kubernetes_node, controller_revision_hash, pod_template_hash, statefulset_kubernetes_io_pod_name, apps_kubernetes_io_pod_index, topology_kubernetes_io_zone, strimzi_io_pod_name, strimzi_io_pool_name)
          > 0
        labels: {severity: critical}
        annotations:
          summary: "Broker {{ $labels.broker }} is stalled."
          description: "It keeps its ZooKeeper session, but other brokers wait for it in vain. `baton status` says what to do."

      - alert: BatonBrokerStillDrained
        expr: |
          max(baton_broker_drained_seconds)
          without (instance, pod, container, endpoint, service, node, pod_name, pod_ip, node_name, node_ip, kubernetes_pod_name, kubernetes_node, controller_revision_hash, pod_template_hash, statefulset_kubernetes_io_pod_name, apps_kubernetes_io_pod_index, topology_kubernetes_io_zone, strimzi_io_pod_name, strimzi_io_pool_name)
          > 6 * 3600
        labels: {severity: warning}
        annotations:
          summary: "Broker {{ $labels.broker }} has been drained for more than six hours."
          description: "It leads no partitions, so the others have more work. If its maintenance has ended, run `baton undrain`."

      - alert: BatonCannotLead
        expr: baton_can_lead == 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} and the brokers cannot work with each other."
          description: >-
            It leaves the controller role to another Baton, or to a broker. `baton status` on its host says why: the network, a password or a
            certificate.

      - alert: BatonAlarm
        expr: |
          sum(
            increase(baton_alarms_total[1h]) > 0
            or (baton_alarms_total > 0 unless baton_alarms_total == last_over_time(baton_alarms_total[7d] offset 1h))
          )
          without (instance, pod, container, endpoint, service, node, pod_name, pod_ip, node_name, node_ip, kubernetes_pod_name, kubernetes_node, controller_revision_hash, pod_template_hash, statefulset_kubernetes_io_pod_name, apps_kubernetes_io_pod_index, topology_kubernetes_io_zone, strimzi_io_pod_name, strimzi_io_pool_name, kind)
          > 0
        labels: {severity: warning}
        annotations:
          summary: Baton has raised an alarm.
          description: "`baton status` shows the alarms, and the log of the active Baton has them with the level error."

      - alert: BatonNoWarmStandby
        expr: |
          max(baton_image_warm)
          without (instance, pod, container, endpoint, service, node, pod_name, pod_ip, node_name, node_ip, kubernetes_pod_name, kubernetes_node, controller_revision_hash, pod_template_hash, statefulset_kubernetes_io_pod_name, apps_kubernetes_io_pod_index, topology_kubernetes_io_zone, strimzi_io_pod_name, strimzi_io_pool_name)
          == 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: No standby can take over quickly.
          description: >-
            No second Baton runs, or none has a complete copy of the topics. `baton status` on the standby says why. This needs ZooKeeper 3.6 or
            later; remove this rule for older versions.

      - alert: BatonInvalidZnodes
        expr: |
          max(baton_bad_znodes)
          without (instance, pod, container, endpoint, service, node, pod_name, pod_ip, node_name, node_ip, kubernetes_pod_name, kubernetes_node, controller_revision_hash, pod_template_hash, statefulset_kubernetes_io_pod_name, apps_kubernetes_io_pod_index, topology_kubernetes_io_zone, strimzi_io_pod_name, strimzi_io_pool_name)
          > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Baton cannot read {{ $value }} znode{{ if ne $value 1.0 }}s{{ end }}."
          description: >-
            Their topics or brokers are not managed until the content is valid. `baton status` lists them.

      - alert: BatonJournalFailing
        expr: baton_journal_failing == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} cannot write its journal."
          description: >-
            The cluster is not affected, but `baton why` and `baton history` will miss decisions. Check the disk of journal.dir.

      - alert: BatonBackupOld
        expr: baton_backup_age_seconds > 3 * baton_backup_interval_seconds
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has saved no backup of ZooKeeper for three intervals."
          description: >-
            A restore from its backups would miss all later changes. Its log says why, unless it has no ZooKeeper session or the
            cluster has no topics. Check the disk of backup.dir.

      # These two end for five minutes with each topic or partition that is finished.
      - alert: BatonTopicDeletionStuck
        expr: |
          max(
            kafka_controller_kafkacontroller_topicstodeletecount > 0 and changes(kafka_controller_kafkacontroller_topicstodeletecount[5m]) == 0
          )
          without (instance, pod, container, endpoint, service, node, pod_name, pod_ip, node_name, node_ip, kubernetes_pod_name, kubernetes_node, controller_revision_hash, pod_template_hash, statefulset_kubernetes_io_pod_name, apps_kubernetes_io_pod_index, topology_kubernetes_io_zone, strimzi_io_pod_name, strimzi_io_pool_name)
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} {{ if eq $value 1.0 }}topic is{{ else }}topics are{{ end }} marked for deletion, and none was deleted for an hour."
          description: Usually a broker with replicas of them is offline. `baton status` shows what each deletion waits for.

      - alert: BatonReassignmentStuck
        # A job starts a step whenever one ends, so the number stays the same. It has its own alerts.
        expr: |
          max(
            baton_reassigning_partitions > 0 and changes(baton_reassigning_partitions[5m]) == 0
            unless baton_reassigning_partitions <= ignoring (step_state) baton_job_steps{step_state="running"}
          )
          without (instance, pod, container, endpoint, service, node, pod_name, pod_ip, node_name, node_ip, kubernetes_pod_name, kubernetes_node, controller_revision_hash, pod_template_hash, statefulset_kubernetes_io_pod_name, apps_kubernetes_io_pod_index, topology_kubernetes_io_zone, strimzi_io_pod_name, strimzi_io_pool_name)
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} {{ if eq $value 1.0 }}partition is{{ else }}partitions are{{ end }} being reassigned, and none was finished for an hour."
          description: >-
            Large partitions take that long. Otherwise, the new replicas cannot keep up: check their brokers and the replication throttle.

      - alert: BatonJobWaits
        expr: |
          max(baton_job_wait_seconds{kind!~"paused|slowed|stuck"})
          without (instance, pod, container, endpoint, service, node, pod_name, pod_ip, node_name, node_ip, kubernetes_pod_name, kubernetes_node, controller_revision_hash, pod_template_hash, statefulset_kubernetes_io_pod_name, apps_kubernetes_io_pod_index, topology_kubernetes_io_zone, strimzi_io_pod_name, strimzi_io_pool_name)
          > 3600
        labels: {severity: warning}
        annotations:
          summary: "The job has been waiting for {{ $value | humanizeDuration }} ({{ $labels.kind }})."
          description: "`baton job` says for what, and how the wait ends."

      - alert: BatonJobCopyStuck
        expr: |
          max(baton_job_stuck_copies)
          without (instance, pod, container, endpoint, service, node, pod_name, pod_ip, node_name, node_ip, kubernetes_pod_name, kubernetes_node, controller_revision_hash, pod_template_hash, statefulset_kubernetes_io_pod_name, apps_kubernetes_io_pod_index, topology_kubernetes_io_zone, strimzi_io_pod_name, strimzi_io_pool_name)
          > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} {{ if eq $value 1.0 }}copy of the job does{{ else }}copies of the job do{{ end }} not grow."
          description: "`baton job` names their brokers. Check the disk of the receiver, and its connection to the leader."

      - alert: BatonJobWithoutBaton
        expr: |
          max(baton_job_throttles > 0 and ignoring (kind) baton_job_wait_seconds{kind="no-baton"})
          without (instance, pod, container, endpoint, service, node, pod_name, pod_ip, node_name, node_ip, kubernetes_pod_name, kubernetes_node, controller_revision_hash, pod_template_hash, statefulset_kubernetes_io_pod_name, apps_kubernetes_io_pod_index, topology_kubernetes_io_zone, strimzi_io_pod_name, strimzi_io_pool_name)
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "A job has throttles on {{ $value }} {{ if eq $value 1.0 }}broker or topic{{ else }}brokers and topics{{ end }}, and no Baton is active to remove them."
          description: "`baton takeover` continues the job. `baton job cancel --config FILE` ends it, and removes its throttles."

      - alert: BatonBrokerRequestsDenied
        expr: |
          sum(increase(baton_denied_broker_requests_total[5m]))
          without (instance, pod, container, endpoint, service, node, pod_name, pod_ip, node_name, node_ip, kubernetes_pod_name, kubernetes_node, controller_revision_hash, pod_template_hash, statefulset_kubernetes_io_pod_name, apps_kubernetes_io_pod_index, topology_kubernetes_io_zone, strimzi_io_pod_name, strimzi_io_pool_name)
          > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Baton denies {{ $labels.api }} requests, which only brokers send."
          description: >-
            If a broker sends them, its principal has no ClusterAction permission, and its ISRs do not change. The log names the principal.

      - alert: BatonACLsOutdated
        expr: baton_acls_age_seconds > 300
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} cannot read the ACLs and uses old ones."
          description: "`baton check` shows whether it may read them in ZooKeeper."

      - alert: BatonCertificateExpires
        expr: baton_certificate_remaining_days < 14
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "The certificate of {{ $labels.instance }} for the listener {{ $labels.listener }} expires in {{ $value }} day{{ if ne $value 1.0 }}s{{ end }}."
          description: Replace the key store. Baton reads it again without a restart.

      - alert: BatonDiskNearlyFull
        expr: |
          max(baton_disk_used_bytes / baton_disk_size_bytes)
          without (instance, pod, container, endpoint, service, node, pod_name, pod_ip, node_name, node_ip, kubernetes_pod_name, kubernetes_node, controller_revision_hash, pod_template_hash, statefulset_kubernetes_io_pod_name, apps_kubernetes_io_pod_index, topology_kubernetes_io_zone, strimzi_io_pod_name, strimzi_io_pool_name)
          >= 0.9
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.log_dir }} of broker {{ $labels.broker }} is {{ $value | humanizePercentage }} full."
          description: "`baton status` has the first step, and `baton load --broker {{ $labels.broker }}` lists the partitions."

      - alert: BatonDiskFillsUp
        expr: |
          min(baton_disk_full_seconds)
          without (instance, pod, container, endpoint, service, node, pod_name, pod_ip, node_name, node_ip, kubernetes_pod_name, kubernetes_node, controller_revision_hash, pod_template_hash, statefulset_kubernetes_io_pod_name, apps_kubernetes_io_pod_index, topology_kubernetes_io_zone, strimzi_io_pod_name, strimzi_io_pool_name)
          < 48 * 3600
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.log_dir }} of broker {{ $labels.broker }} is full in {{ $value | humanizeDuration }}."
          description: "`baton status` has the first step, and `baton load` shows the disks and the busiest partitions."
