# promtool test rules alerts_test.yml
rule_files: [alerts.yml]
evaluation_interval: 1m

tests:
  - name: a drain was forgotten
    interval: 1m
    input_series:
      - {series: 'baton_broker_drained_seconds{env="prod", instance="baton1", broker="2"}', values: '21000+60x20'}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 5m
        exp_samples: []
      - expr: count by (alertname, broker) (ALERTS{alertstate="firing"})
        eval_time: 15m
        exp_samples:
          - {labels: '{alertname="BatonBrokerStillDrained", broker="2"}', value: 1}

  - name: a broker fails every few minutes, and then works
    interval: 1m
    input_series:
      - {series: 'baton_broker_repeated_stops{env="prod", instance="baton1", broker="2"}', values: '3 stale _x5 4 stale'}
    promql_expr_test:
      - expr: count by (alertname, broker) (ALERTS{alertstate="firing"})
        eval_time: 6m
        exp_samples:
          - {labels: '{alertname="BatonBrokerKeepsStopping", broker="2"}', value: 1}
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 25m
        exp_samples: []

  - name: a broker is stalled
    interval: 1m
    input_series:
      - {series: 'baton_broker_stalled_seconds{env="prod", instance="baton1", broker="2"}', values: '20+60x5'}
    promql_expr_test:
      - expr: count by (alertname, broker) (ALERTS{alertstate="firing"})
        eval_time: 1m
        exp_samples:
          - {labels: '{alertname="BatonBrokerStalled", broker="2"}', value: 1}

  - name: Baton is active, one standby is ready, nothing is wrong
    interval: 1m
    input_series: &healthy
      - {series: 'kafka_controller_kafkacontroller_activecontrollercount{job="kafka", env="prod", instance="kafka1"}', values: '0x240'}
      - {series: 'kafka_controller_kafkacontroller_activecontrollercount{job="kafka", env="prod", instance="baton1"}', values: '1x240'}
      - {series: 'kafka_controller_kafkacontroller_activecontrollercount_value{job="kafka", env="prod", instance="baton1"}', values: '1x240'}
      - {series: 'kafka_controller_kafkacontroller_activecontrollercount{job="kafka", env="prod", instance="baton2"}', values: '0x240'}
      - {series: 'kafka_controller_kafkacontroller_offlinepartitionscount{job="kafka", env="prod", instance="baton1"}', values: '0x240'}
      - {series: 'kafka_controller_controllerstats_uncleanleaderelectionspersec{job="kafka", env="prod", instance="baton1"}', values: '0x240'}
      - {series: 'kafka_controller_kafkacontroller_topicstodeletecount{job="kafka", env="prod", instance="baton1"}', values: '0x240'}
      - {series: 'baton_offline_with_live_replica_partitions{job="kafka", env="prod", instance="baton1"}', values: '0x240'}
      - {series: 'baton_broker_registered{job="kafka", env="prod", instance="baton1", broker="1"}', values: '1x240'}
      - {series: 'baton_image_warm{job="kafka", env="prod", instance="baton1"}', values: '0x240'}
      - {series: 'baton_image_warm{job="kafka", env="prod", instance="baton2"}', values: '1x240'}
      - {series: 'baton_lost_records_total{job="kafka", env="prod", instance="baton1"}', values: '0x240'}
      - {series: 'baton_alarms_total{job="kafka", env="prod", instance="baton1", kind="alarm"}', values: '0x240'}
      - {series: 'baton_under_min_isr_partitions{job="kafka", env="prod", instance="baton1"}', values: '0x240'}
      - {series: 'baton_untold_partitions{job="kafka", env="prod", instance="baton1", broker="1"}', values: '0x240'}
      - {series: 'baton_bad_znodes{job="kafka", env="prod", instance="baton1"}', values: '0x240'}
      - {series: 'baton_backup_age_seconds{job="kafka", env="prod", instance="baton1"}', values: '2700x240'}
      - {series: 'baton_backup_interval_seconds{job="kafka", env="prod", instance="baton1"}', values: '900x240'}
      - {series: 'baton_journal_failing{job="kafka", env="prod", instance="baton1"}', values: '0x240'}
      - {series: 'baton_reassigning_partitions{job="kafka", env="prod", instance="baton1"}', values: '0x240'}
      - {series: 'baton_denied_broker_requests_total{job="kafka", env="prod", instance="baton1", api="AlterPartition"}', values: '0x240'}
      - {series: 'baton_acls_age_seconds{job="kafka", env="prod", instance="baton1"}', values: '-1x240'}
      - {series: 'baton_certificate_remaining_days{job="kafka", env="prod", instance="baton1", listener="SSL"}', values: '90x240'}
      - {series: 'baton_disk_full_seconds{job="kafka", env="prod", instance="baton1", broker="1", log_dir="/data"}', values: '176400x240'}
      - {series: 'baton_disk_used_bytes{job="kafka", env="prod", instance="baton1", broker="1", log_dir="/data"}', values: '89x240'}
      - {series: 'baton_disk_size_bytes{job="kafka", env="prod", instance="baton1", broker="1", log_dir="/data"}', values: '100x240'}
    promql_expr_test: &silent
      - {expr: 'count(ALERTS)', eval_time: 4h, exp_samples: []}

  - name: a broker is the controller, and its exporter uses the names of Bitnami's chart
    interval: 1m
    input_series:
      - {series: 'kafka_controller_kafkacontroller_activecontrollercount_value{env="prod", instance="kafka1"}', values: '1x240'}
      - {series: 'kafka_controller_kafkacontroller_activecontrollercount_value{env="prod", instance="kafka2"}', values: '0x240'}
      - {series: 'kafka_controller_kafkacontroller_activecontrollercount{env="prod", instance="baton1"}', values: '0x240'}
    promql_expr_test: *silent

  - name: one of two clusters has no controller, and the other one has two
    interval: 1m
    input_series:
      - {series: 'kafka_controller_kafkacontroller_activecontrollercount{env="a", instance="kafka1"}', values: '0x10'}
      - {series: 'kafka_controller_kafkacontroller_activecontrollercount{env="a", instance="baton1"}', values: '1 1 0x8'}
      - {series: 'kafka_controller_kafkacontroller_activecontrollercount{env="b", instance="kafka1"}', values: '1x10'}
      - {series: 'kafka_controller_kafkacontroller_activecontrollercount{env="b", instance="baton1"}', values: '1x10'}
    promql_expr_test:
      - expr: count by (alertname, env) (ALERTS{alertstate="firing"})
        eval_time: 5m
        exp_samples:
          - {labels: '{alertname="BatonNoActiveController", env="a"}', value: 1}
          - {labels: '{alertname="BatonSeveralActiveControllers", env="b"}', value: 1}

  - name: brokers fail, an unclean election loses records, and the alert on the election clears
    interval: 1m
    input_series:
      - {series: 'kafka_controller_kafkacontroller_offlinepartitionscount{env="prod", instance="baton1"}', values: '0 3x9 0x20'}
      - {series: 'kafka_controller_kafkacontroller_offlinepartitionscount{env="prod", instance="baton2"}', values: '0x30'}
      - {series: 'baton_offline_with_live_replica_partitions{env="prod", instance="baton1"}', values: '0 2x9 0x20'}
      - {series: 'baton_broker_registered{env="prod", instance="baton1", broker="1"}', values: '1x30'}
      - {series: 'baton_broker_registered{env="prod", instance="baton1", broker="2"}', values: '1 0x9 1x20'}
      - {series: 'kafka_controller_controllerstats_uncleanleaderelectionspersec{env="prod", instance="baton1"}', values: '0x10 2x4 0x15'}
      - {series: 'baton_lost_records_total{env="prod", instance="baton1"}', values: '0x10 130x19'}
    alert_rule_test:
      - eval_time: 7m
        alertname: BatonBrokerOffline
        exp_alerts:
          - exp_labels: {severity: warning, env: prod, broker: 2}
            exp_annotations:
              summary: Broker 2 is offline and has replicas.
              description: >-
                Its partitions have fewer replicas. Start it, or move its replicas to other brokers. `baton status` shows since when it is offline.
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 7m
        exp_samples:
          - {labels: '{alertname="BatonOfflinePartitions"}', value: 1}
          - {labels: '{alertname="BatonOfflinePartitionsWithLiveReplica"}', value: 1}
          - {labels: '{alertname="BatonBrokerOffline"}', value: 1}
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 13m
        exp_samples:
          - {labels: '{alertname="BatonUncleanElection"}', value: 1}
          - {labels: '{alertname="BatonRecordsLost"}', value: 1}
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples:
          - {labels: '{alertname="BatonRecordsLost"}', value: 1}

  - name: everything else that can be wrong for hours
    interval: 1m
    input_series:
      - {series: 'baton_under_min_isr_partitions{instance="baton1"}', values: '4x240'}
      - {series: 'baton_untold_partitions{instance="baton1", broker="1"}', values: '7x240'}
      - {series: 'baton_untold_partitions{instance="baton1", broker="2"}', values: '0x240'}
      - {series: 'baton_alarms_total{instance="baton1", kind="alarm"}', values: '0x200 1x40'}
      - {series: 'baton_broker_false_alarms_total{instance="baton1", broker="1"}', values: '_x190 1x50'}
      - {series: 'baton_broker_false_alarms_total{instance="baton1", broker="2"}', values: '3x240'}
      - {series: 'baton_can_lead{instance="baton1"}', values: '1x240'}
      - {series: 'baton_can_lead{instance="baton2"}', values: '0x240'}
      - {series: 'baton_image_warm{instance="baton1"}', values: '0x240'}
      - {series: 'baton_bad_znodes{instance="baton1"}', values: '1x240'}
      - {series: 'baton_backup_age_seconds{instance="baton1"}', values: '2701x240'}
      - {series: 'baton_backup_interval_seconds{instance="baton1"}', values: '900x240'}
      - {series: 'baton_journal_failing{instance="baton1"}', values: '1x240'}
      - {series: 'kafka_controller_kafkacontroller_topicstodeletecount{instance="baton1"}', values: '2x240'}
      - {series: 'baton_reassigning_partitions{instance="baton1"}', values: '5x240'}
      - {series: 'baton_denied_broker_requests_total{instance="baton1", api="AlterPartition"}', values: '0+1x240'}
      - {series: 'baton_acls_age_seconds{instance="baton1"}', values: '0+60x240'}
      - {series: 'baton_certificate_remaining_days{instance="baton1", listener="SSL"}', values: '13x240'}
      - {series: 'baton_disk_full_seconds{instance="baton1", broker="1", log_dir="/data"}', values: '169200x240'}
      - {series: 'baton_disk_full_seconds{instance="baton2", broker="1", log_dir="/data"}', values: '169000x240'}
      - {series: 'baton_disk_used_bytes{instance="baton1", broker="1", log_dir="/data"}', values: '90x240'}
      - {series: 'baton_disk_size_bytes{instance="baton1", broker="1", log_dir="/data"}', values: '100x240'}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 220m
        exp_samples:
          - {labels: '{alertname="BatonUnderMinISR"}', value: 1}
          - {labels: '{alertname="BatonBrokerRejectsState"}', value: 1}
          - {labels: '{alertname="BatonCannotLead"}', value: 1}
          - {labels: '{alertname="BatonAlarm"}', value: 1}
          - {labels: '{alertname="BatonBrokerFalseAlarm"}', value: 1}
          - {labels: '{alertname="BatonNoWarmStandby"}', value: 1}
          - {labels: '{alertname="BatonInvalidZnodes"}', value: 1}
          - {labels: '{alertname="BatonBackupOld"}', value: 1}
          - {labels: '{alertname="BatonJournalFailing"}', value: 1}
          - {labels: '{alertname="BatonTopicDeletionStuck"}', value: 1}
          - {labels: '{alertname="BatonReassignmentStuck"}', value: 1}
          - {labels: '{alertname="BatonBrokerRequestsDenied"}', value: 1}
          - {labels: '{alertname="BatonACLsOutdated"}', value: 1}
          - {labels: '{alertname="BatonCertificateExpires"}', value: 1}
          - {labels: '{alertname="BatonDiskFillsUp"}', value: 1}
          - {labels: '{alertname="BatonDiskNearlyFull"}', value: 1}

  - name: deletions and reassignments that make progress
    interval: 1m
    input_series:
      - {series: 'kafka_controller_kafkacontroller_topicstodeletecount{instance="baton1"}', values: '9x50 8x50 7x50 6x50'}
      - {series: 'baton_reassigning_partitions{instance="baton1"}', values: '9x50 8x50 7x50 6x50'}
    promql_expr_test:
      - {expr: 'count(ALERTS{alertstate="firing"})', eval_time: 190m, exp_samples: []}

  - name: a job runs for hours with four copies at a time, and is paused in another cluster
    interval: 1m
    input_series:
      - {series: 'baton_reassigning_partitions{env="a", instance="baton1"}', values: '4x200'}
      - {series: 'baton_job_steps{env="a", instance="baton1", step_state="running"}', values: '4x200'}
      - {series: 'baton_job_steps{env="a", instance="baton1", step_state="waiting"}', values: '900-1x200'}
      - {series: 'baton_job_throttles{env="a", instance="baton1"}', values: '3x200'}
      - {series: 'baton_job_stuck_copies{env="a", instance="baton1"}', values: '0x200'}
      - {series: 'baton_job_wait_seconds{env="a", instance="baton1", kind="broker"}', values: '_x160 0+60x40'}
      - {series: 'baton_job_wait_seconds{env="b", instance="baton1", kind="paused"}', values: '0+60x200'}
    promql_expr_test:
      - {expr: 'count(ALERTS{alertstate="firing"})', eval_time: 190m, exp_samples: []}

  - name: a job waits, has a stuck copy beside another tool's reassignment, or has lost its Batons
    interval: 1m
    input_series:
      - {series: 'baton_job_wait_seconds{env="a", instance="baton1", kind="space"}', values: '0+60x200'}
      - {series: 'baton_job_stuck_copies{env="b", instance="baton1"}', values: '1x200'}
      - {series: 'baton_reassigning_partitions{env="b", instance="baton1"}', values: '5x200'}
      - {series: 'baton_job_steps{env="b", instance="baton1", step_state="running"}', values: '4x200'}
      - {series: 'baton_job_throttles{env="c", instance="baton1"}', values: '3x200'}
      - {series: 'baton_job_wait_seconds{env="c", instance="baton1", kind="no-baton"}', values: '0x200'}
    promql_expr_test:
      - expr: count by (alertname, env) (ALERTS{alertstate="firing"})
        eval_time: 190m
        exp_samples:
          - {labels: '{alertname="BatonJobWaits", env="a"}', value: 1}
          - {labels: '{alertname="BatonJobCopyStuck", env="b"}', value: 1}
          - {labels: '{alertname="BatonReassignmentStuck", env="b"}', value: 1}
          - {labels: '{alertname="BatonJobWithoutBaton", env="c"}', value: 1}

  - name: the alerts have the words of the verdict, and go on when these change
    interval: 1m
    input_series:
      - {series: 'baton_verdict{instance="baton1"}', values: '2x9 1x30'}
      - series: 'baton_verdict_info{instance="baton1", verdict_summary="ledger-0 has no leader.", verdict_advice="`baton repair`"}'
        values: '1x4 stale'
      - {series: 'baton_verdict_info{instance="baton1", verdict_summary="Broker 3 is offline.", verdict_advice="Start broker 3."}', values: '_x5 1x35'}
    alert_rule_test:
      - eval_time: 2m
        alertname: BatonVerdictCritical
        exp_alerts:
          - exp_labels: {severity: critical}
            exp_annotations: {summary: ledger-0 has no leader., description: '`baton repair` (from baton1)'}
      - eval_time: 5m
        alertname: BatonVerdictCritical
        exp_alerts:
          - {exp_labels: {severity: critical}, exp_annotations: {summary: Broker 3 is offline., description: Start broker 3. (from baton1)}}
      - {eval_time: 20m, alertname: BatonVerdictWarning, exp_alerts: []}
      - eval_time: 30m
        alertname: BatonVerdictWarning
        exp_alerts:
          - {exp_labels: {severity: warning}, exp_annotations: {summary: Broker 3 is offline., description: Start broker 3. (from baton1)}}

  - name: Prometheus's Helm chart adds the node and each label of a pod, here during a rollout
    interval: 1m
    input_series:
      - {series: 'kafka_controller_kafkacontroller_activecontrollercount{namespace="kafka", app="baton", instance="10.1.0.7:9190", pod="baton-0", node="node-0", statefulset_kubernetes_io_pod_name="baton-0", apps_kubernetes_io_pod_index="0", controller_revision_hash="baton-0", topology_kubernetes_io_zone="z0"}', values: '1x30'}
      - {series: 'kafka_controller_kafkacontroller_activecontrollercount{namespace="kafka", app="baton", instance="10.1.1.7:9190", pod="baton-1", node="node-1", statefulset_kubernetes_io_pod_name="baton-1", apps_kubernetes_io_pod_index="1", controller_revision_hash="baton-1", topology_kubernetes_io_zone="z1"}', values: '0x30'}
      - {series: 'baton_image_warm{namespace="kafka", app="baton", instance="10.1.0.7:9190", pod="baton-0", node="node-0", statefulset_kubernetes_io_pod_name="baton-0", apps_kubernetes_io_pod_index="0", controller_revision_hash="baton-0", topology_kubernetes_io_zone="z0"}', values: '0x30'}
      - {series: 'baton_image_warm{namespace="kafka", app="baton", instance="10.1.1.7:9190", pod="baton-1", node="node-1", statefulset_kubernetes_io_pod_name="baton-1", apps_kubernetes_io_pod_index="1", controller_revision_hash="baton-1", topology_kubernetes_io_zone="z1"}', values: '1x30'}
    promql_expr_test:
      - {expr: 'count(ALERTS)', eval_time: 20m, exp_samples: []}

  - name: Strimzi's pod monitor adds the pod and its node, and one of two clusters in a namespace has two controllers
    interval: 1m
    input_series:
      - {series: 'kafka_controller_kafkacontroller_activecontrollercount{namespace="kafka", strimzi_io_cluster="a", instance="10.1.1.7:9404", kubernetes_pod_name="a-kafka-0", strimzi_io_pod_name="a-kafka-0", node_name="node-1", node_ip="10.0.0.1"}', values: '0x10'}
      - {series: 'kafka_controller_kafkacontroller_activecontrollercount{namespace="kafka", strimzi_io_cluster="a", instance="10.1.2.7:9404", kubernetes_pod_name="a-baton-0", strimzi_io_pod_name="a-baton-0", node_name="node-2", node_ip="10.0.0.2"}', values: '1x10'}
      - {series: 'kafka_controller_kafkacontroller_activecontrollercount{namespace="kafka", strimzi_io_cluster="b", instance="10.1.3.7:9404", kubernetes_pod_name="b-kafka-0", strimzi_io_pod_name="b-kafka-0", node_name="node-3", node_ip="10.0.0.3"}', values: '1x10'}
      - {series: 'kafka_controller_kafkacontroller_activecontrollercount{namespace="kafka", strimzi_io_cluster="b", instance="10.1.4.7:9404", kubernetes_pod_name="b-baton-0", strimzi_io_pod_name="b-baton-0", node_name="node-4", node_ip="10.0.0.4"}', values: '1x10'}
    promql_expr_test:
      - expr: count by (alertname, strimzi_io_cluster) (ALERTS{alertstate="firing"})
        eval_time: 5m
        exp_samples:
          - {labels: '{alertname="BatonSeveralActiveControllers", strimzi_io_cluster="b"}', value: 1}

  - name: each cluster gets one alert with the words of its own worst verdict, also if another one only has a further label
    interval: 1m
    input_series:
      - {series: 'baton_verdict{job="k", env="test", instance="a"}', values: '2x20'}
      - {series: 'baton_verdict_info{job="k", env="test", instance="a", verdict_summary="A.", verdict_advice="Do a."}', values: '1x20'}
      - {series: 'baton_verdict{job="k", instance="b"}', values: '1x20'}
      - {series: 'baton_verdict_info{job="k", instance="b", verdict_summary="B.", verdict_advice="Do b."}', values: '1x20'}
      - {series: 'baton_verdict{job="k", instance="c"}', values: '2x20'}
      - {series: 'baton_verdict_info{job="k", instance="c", verdict_summary="C.", verdict_advice="Do c."}', values: '1x20'}
      - {series: 'baton_verdict{job="k", instance="d"}', values: '2x20'}
      - {series: 'baton_verdict_info{job="k", instance="d", verdict_summary="D.", verdict_advice="Do d."}', values: '1x20'}
    alert_rule_test:
      - {eval_time: 20m, alertname: BatonVerdictWarning, exp_alerts: []}
      - eval_time: 20m
        alertname: BatonVerdictCritical
        exp_alerts:
          - {exp_labels: {severity: critical, job: k, env: test}, exp_annotations: {summary: A., description: Do a. (from a)}}
          - {exp_labels: {severity: critical, job: k}, exp_annotations: {summary: C., description: Do c. (from c)}}

  - name: one cluster loses both Batons, and the only one of another cluster is upgraded on a new pod
    interval: 1m
    input_series:
      - {series: 'baton_build_info{env="a", instance="baton1", version="1"}', values: '1x5 stale'}
      - {series: 'baton_build_info{env="a", instance="baton2", version="2"}', values: '1x5 stale'}
      - {series: 'baton_build_info{env="b", instance="10.1.0.7", node="x", version="1", commit="1", go="1"}', values: '1x5 stale'}
      - {series: 'baton_build_info{env="b", instance="10.1.0.8", node="y", version="2", commit="2", go="2"}', values: '_x9 1x240'}
    promql_expr_test:
      - expr: count by (alertname, env) (last_over_time(ALERTS{alertstate="firing"}[4h]))
        eval_time: 4h
        exp_samples: &none
          - {labels: '{alertname="BatonNoneRunning", env="a"}', value: 1}
      - {expr: 'count by (alertname, env) (ALERTS{alertstate="firing"})', eval_time: 4h, exp_samples: *none}

  - name: summaries have the singular and the plural
    interval: 1m
    input_series:
      - {series: 'kafka_controller_kafkacontroller_offlinepartitionscount{env="a", instance="baton1"}', values: '1x5'}
      - {series: 'kafka_controller_kafkacontroller_offlinepartitionscount{env="b", instance="baton1"}', values: '2x5'}
    alert_rule_test:
      - eval_time: 5m
        alertname: BatonOfflinePartitions
        exp_alerts:
          - exp_labels: {severity: critical, env: a}
            exp_annotations:
              summary: 1 partition has no leader.
              description: &offline Clients can neither read nor write them. `baton explain --offline` shows why, and what brings them online.
          - {exp_labels: {severity: critical, env: b}, exp_annotations: {summary: 2 partitions have no leader., description: *offline}}

  # In "late", the step is in time for 20 minutes. In "more", another broker fails, too. In "watched", a broker is the controller.
  - name: a rolling restart raises no alert for accepted harm while its step is in time
    interval: 1m
    input_series:
      - {series: 'baton_verdict{env="late", instance="baton1"}', values: '1x40'}
      - {series: 'baton_verdict_planned{env="late", instance="baton1"}', values: '1x20 0x19'}
      - {series: 'kafka_controller_kafkacontroller_offlinepartitionscount{env="late", instance="baton1"}', values: '3x40'}
      - {series: 'baton_restart_accepted_offline_partitions{env="late", instance="baton1"}', values: '3x20 0x19'}
      - {series: 'baton_under_min_isr_partitions{env="late", instance="baton1"}', values: '2x40'}
      - {series: 'baton_restart_accepted_under_min_isr_partitions{env="late", instance="baton1"}', values: '2x20 0x19'}
      - {series: 'baton_broker_registered{env="late", instance="baton1", broker="1"}', values: '0x40'}
      - {series: 'baton_broker_restarting{env="late", instance="baton1", broker="1"}', values: '1x20 stale'}
      - {series: 'kafka_controller_kafkacontroller_offlinepartitionscount{env="more", instance="baton1"}', values: '4x40'}
      - {series: 'baton_restart_accepted_offline_partitions{env="more", instance="baton1"}', values: '3x40'}
      - {series: 'baton_under_min_isr_partitions{env="more", instance="baton1"}', values: '3x40'}
      - {series: 'baton_restart_accepted_under_min_isr_partitions{env="more", instance="baton1"}', values: '2x40'}
      - {series: 'baton_broker_registered{env="more", instance="baton1", broker="1"}', values: '0x40'}
      - {series: 'baton_broker_registered{env="more", instance="baton1", broker="2"}', values: '0x40'}
      - {series: 'baton_broker_restarting{env="more", instance="baton1", broker="1"}', values: '1x40'}
      - {series: 'kafka_controller_kafkacontroller_offlinepartitionscount{env="watched", instance="kafka2"}', values: '3x40'}
      - {series: 'baton_restart_accepted_offline_partitions{env="watched", instance="baton1"}', values: '3x40'}
    promql_expr_test:
      - expr: count by (alertname, env, broker) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples:
          - {labels: '{alertname="BatonOfflinePartitions", env="more"}', value: 1}
          - {labels: '{alertname="BatonUnderMinISR", env="more"}', value: 1}
          - {labels: '{alertname="BatonBrokerOffline", env="more", broker="2"}', value: 1}
      - expr: count by (alertname) (ALERTS{alertstate="firing", env="late"})
        eval_time: 40m
        exp_samples:
          - {labels: '{alertname="BatonVerdictWarning"}', value: 1}
          - {labels: '{alertname="BatonOfflinePartitions"}', value: 1}
          - {labels: '{alertname="BatonUnderMinISR"}', value: 1}
          - {labels: '{alertname="BatonBrokerOffline"}', value: 1}

  - name: the Prometheus Operator gives brokers and Batons other containers, ports and services
    interval: 1m
    input_series:
      - series: 'kafka_controller_kafkacontroller_activecontrollercount{pod="k0", container="kafka", endpoint="jmx", service="kafka"}'
        values: '0x10 1x10'
      - series: 'kafka_controller_kafkacontroller_activecontrollercount{pod="b0", container="baton", endpoint="metrics", service="baton"}'
        values: '1x20'
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 8m
        exp_samples: []
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 18m
        exp_samples:
          - {labels: '{alertname="BatonSeveralActiveControllers"}', value: 1}

  - name: a gap in the scrapes hides nothing new, and repeats nothing old
    interval: 1m
    input_series:
      - {series: 'baton_lost_records_total{env="new"}', values: '0x70 _x90 36x100'}
      - {series: 'baton_alarms_total{env="new"}', values: '5x70 _x90 1x100'}
      - {series: 'baton_broker_false_alarms_total{env="new"}', values: '1x70 _x90 2x100'}
      - {series: 'baton_lost_records_total{env="old"}', values: '36x70 _x90 36x100'}
      - {series: 'baton_alarms_total{env="old"}', values: '5x70 _x90 5x100'}
      - {series: 'baton_broker_false_alarms_total{env="old"}', values: '1x70 _x90 1x100'}
    promql_expr_test:
      - expr: count by (alertname, env) (ALERTS{alertstate="firing"})
        eval_time: 170m
        exp_samples:
          - {labels: '{alertname="BatonRecordsLost", env="new"}', value: 1}
          - {labels: '{alertname="BatonAlarm", env="new"}', value: 1}
          - {labels: '{alertname="BatonBrokerFalseAlarm", env="new"}', value: 1}
      - expr: count by (alertname, env) (ALERTS{alertstate="firing"})
        eval_time: 230m
        exp_samples: []
