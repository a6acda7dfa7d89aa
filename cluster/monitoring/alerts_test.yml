# promtool test rules alerts_test.yml
#
# Each alert fires when it must and not one evaluation earlier, and a usual restart raises none.
# ALERTS has every alert that fires, so each expectation also says that no other one does.

rule_files: [alerts.yml]
evaluation_interval: 15s

tests:
  - name: a gateway finds no leader; an election is over within two scrapes
    interval: 15s
    input_series:
      - {series: 'up{job="daybook", instance="a"}', values: '1x40'}
      - {series: 'daybook_cluster_has_leader{instance="a"}', values: '1 0 0 1x6 0x20'}
      - {series: 'daybook_cluster_has_leader{instance="b"}', values: '1x40'}
    promql_expr_test:
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 3m15s}
      - expr: count by (alertname, instance, severity) (ALERTS{alertstate="firing"})
        eval_time: 3m30s
        exp_samples:
          - {labels: '{alertname="DaybookTakesNoEvents", instance="a", severity="critical"}', value: 1}

  - name: one full disk of three, then two; the leader stays
    interval: 15s
    input_series:
      - {series: 'up{job="daybook", instance="a"}', values: '1x40'}
      - {series: 'daybook_cluster_has_leader{instance="a"}', values: '1x40'}
      - {series: 'daybook_cluster_disks_full{instance="a"}', values: '0x8 1x40'}
      - {series: 'daybook_node_disk_low{instance="a", node="1"}', values: '0 1x40'}
      - {series: 'daybook_node_disk_low{instance="b", node="1"}', values: '0 1x40'}
      - {series: 'daybook_node_disk_low{instance="a", node="2"}', values: '0x8 1x40'}
      - {series: 'daybook_node_disk_low{instance="a", node="3"}', values: '0x40'}
    promql_expr_test:
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 1m}
      - expr: count by (alertname, node) (ALERTS{alertstate="firing"})
        eval_time: 1m15s
        exp_samples:
          - {labels: '{alertname="DaybookDiskFull", node="1"}', value: 1}
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 3m
        exp_samples:
          - {labels: '{alertname="DaybookDiskFull"}', value: 1}
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 3m15s
        exp_samples:
          - {labels: '{alertname="DaybookDiskFull"}', value: 2}
          - {labels: '{alertname="DaybookTakesNoEvents"}', value: 1}

  - name: one gateway of two is down; a restart of the other
    interval: 15s
    input_series:
      - {series: 'up{job="daybook", instance="a"}', values: '1x3 0x40'}
      - {series: 'up{job="daybook", instance="b"}', values: '1x10 0 0 1x40'}
    promql_expr_test:
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 7m45s}
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 8m15s
        exp_samples:
          - {labels: '{alertname="DaybookGatewayDown", instance="a"}', value: 1}

  - name: both gateways are down
    interval: 15s
    input_series:
      - {series: 'up{job="daybook", instance="a"}', values: '1x3 0x40'}
      - {series: 'up{job="daybook", instance="b"}', values: '1x7 0x40'}
    promql_expr_test:
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 2m45s}
      - expr: count by (alertname, severity) (ALERTS{alertstate="firing"})
        eval_time: 9m
        exp_samples:
          - {labels: '{alertname="DaybookNoGateway", severity="critical"}', value: 1}

  - name: Prometheus knows no gateway
    input_series: []
    promql_expr_test:
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 45s}
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 1m
        exp_samples:
          - {labels: '{alertname="DaybookNoGateway"}', value: 1}

  - name: events wait for a second; the quick ones of the other job do not count as slow
    interval: 15s
    input_series:
      - {series: 'up{job="daybook", instance="a"}', values: '1x60'}
      - {series: 'daybook_gateway_append_duration_seconds_bucket{job="daybook", le="0.5"}', values: '0x60'}
      - {series: 'daybook_gateway_append_duration_seconds_bucket{job="daybook", le="1.0"}', values: '0+9x60'}
      - {series: 'daybook_gateway_append_duration_seconds_bucket{job="daybook", le="+Inf"}', values: '0+9x60'}
      - {series: 'daybook_gateway_append_duration_seconds_bucket{job="quick", le="0.5"}', values: '0+9x60'}
      - {series: 'daybook_gateway_append_duration_seconds_bucket{job="quick", le="+Inf"}', values: '0+9x60'}
    alert_rule_test:
      - {alertname: DaybookAcknowledgesSlowly, eval_time: 10m}
      - alertname: DaybookAcknowledgesSlowly
        eval_time: 10m15s
        exp_alerts:
          - exp_labels: {job: daybook, severity: warning}
            exp_annotations:
              summary: One event in a hundred waits longer than 1.0 s.
              description: Nothing is lost. Clients with short timeouts may give up.
              runbook_url: docs/guides/runbooks.md#events-are-taken-slowly

  - name: node 1 restarts, node 2 goes, node 3 is down for one gateway only, node 4 never answered
    interval: 15s
    input_series:
      - {series: 'up{job="daybook", instance="a"}', values: '1x60'}
      - {series: 'daybook_node_up{instance="a", node="1"}', values: '1 1 0x16 1x40'}
      - {series: 'daybook_node_up{instance="b", node="1"}', values: '1 1 0x16 1x40'}
      - {series: 'daybook_node_up{instance="a", node="2"}', values: '1x3 0x60'}
      - {series: 'daybook_node_up{instance="b", node="2"}', values: '1x7 0x60'}
      - {series: 'daybook_node_up{instance="a", node="3"}', values: '0x60'}
      - {series: 'daybook_node_up{instance="b", node="3"}', values: '1x60'}
      - {series: 'daybook_node_up{instance="a", node="4"}', values: '0x60'}
    promql_expr_test:
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 4m45s}
      - expr: count by (alertname, node) (ALERTS{alertstate="firing"})
        eval_time: 6m45s
        exp_samples:
          - {labels: '{alertname="DaybookGatewayMissesNode", node="3"}', value: 1}
          - {labels: '{alertname="DaybookNodeDown", node="4"}', value: 1}
      - expr: count by (alertname, node) (ALERTS{alertstate="firing"})
        eval_time: 7m
        exp_samples:
          - {labels: '{alertname="DaybookGatewayMissesNode", node="3"}', value: 1}
          - {labels: '{alertname="DaybookNodeDown", node="2"}', value: 1}
          - {labels: '{alertname="DaybookNodeDown", node="4"}', value: 1}

  - name: node 1 has entries under way, 2 stores nothing, 3 catches up, 4 is down, 5 went back
    interval: 15s
    input_series:
      - {series: 'up{job="daybook", instance="a"}', values: '1x80'}
      - {series: 'daybook_node_up{instance="a", node="1"}', values: '1x80'}
      - {series: 'daybook_node_up{instance="a", node="2"}', values: '1x80'}
      - {series: 'daybook_node_up{instance="b", node="2"}', values: '1x80'}
      - {series: 'daybook_node_up{instance="a", node="3"}', values: '1x80'}
      - {series: 'daybook_node_up{instance="a", node="4"}', values: '0x15 1x65'}
      - {series: 'daybook_node_up{instance="a", node="5"}', values: '1x80'}
      - {series: 'daybook_member_lag_entries{instance="a", node="1"}', values: '5x80'}
      - {series: 'daybook_member_lag_entries{instance="a", node="2"}', values: '0x4 96x75'}
      - {series: 'daybook_member_lag_entries{instance="b", node="2"}', values: '0x4 96x75'}
      - {series: 'daybook_member_lag_entries{instance="a", node="3"}', values: '90000-900x80'}
      - {series: 'daybook_member_lag_entries{instance="a", node="4"}', values: '50+9x15 0x65'}
      - {series: 'daybook_member_lag_entries{instance="a", node="5"}', values: '96x80'}
      - {series: 'daybook_member_disk_went_back{instance="a", node="5"}', values: '0x2 1x78'}
      - {series: 'daybook_member_disk_went_back{instance="b", node="5"}', values: '0x2 1x78'}
    promql_expr_test:
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 1m30s}
      - expr: count by (alertname, node) (ALERTS{alertstate="firing"})
        eval_time: 1m45s
        exp_samples:
          - {labels: '{alertname="DaybookDiskWentBack", node="5"}', value: 1}
      - expr: count by (alertname, node) (ALERTS{alertstate="firing"})
        eval_time: 16m
        exp_samples:
          - {labels: '{alertname="DaybookDiskWentBack", node="5"}', value: 1}
      - expr: count by (alertname, node) (ALERTS{alertstate="firing"})
        eval_time: 16m15s
        exp_samples:
          - {labels: '{alertname="DaybookDiskWentBack", node="5"}', value: 1}
          - {labels: '{alertname="DaybookNodeLags", node="2"}', value: 1}

  - name: node 2 is cut off; 3 does not hear 4; 5 stalls; gateway b misses node 1
    interval: 15s
    input_series:
      - {series: 'up{job="daybook", instance="a"}', values: '1x130'}
      - {series: 'daybook_node_up{instance="a", node="1"}', values: '1x130'}
      - {series: 'daybook_node_up{instance="b", node="1"}', values: '0x130'}
      - {series: 'daybook_node_up{instance="a", node="2"}', values: '1x130'}
      - {series: 'daybook_member_answers_leader{instance="a", node="2"}', values: '0x130'}
      - {series: 'daybook_member_answers_leader{instance="a", node="3"}', values: '1x130'}
      - {series: 'daybook_member_answers_leader{instance="a", node="4"}', values: '1x130'}
      - {series: 'daybook_member_answers_leader{instance="a", node="5"}', values: '1x130'}
      - {series: 'daybook_node_hears_peer{instance="a", node="2", peer="3"}', values: '0x130'}
      - {series: 'daybook_node_hears_peer{instance="a", node="3", peer="2"}', values: '0x130'}
      - {series: 'daybook_node_hears_peer{instance="a", node="3", peer="4"}', values: '0x130'}
      - {series: 'daybook_node_hears_peer{instance="a", node="4", peer="3"}', values: '1x130'}
      - {series: 'daybook_member_no_progress_seconds{instance="a", node="2"}', values: '61+15x130'}
      - {series: 'daybook_member_no_progress_seconds{instance="a", node="5"}', values: '61+15x130'}
      - {series: 'daybook_member_voter{instance="a", node="1"}', values: '1x130'}
      - {series: 'daybook_member_voter{instance="a", node="2"}', values: '1x130'}
      - {series: 'daybook_member_voter{instance="a", node="3"}', values: '1x130'}
      - {series: 'daybook_cluster_survives_node_loss{instance="a"}', values: '0x130'}
    promql_expr_test:
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 1m45s}
      - expr: count by (alertname, node) (ALERTS{alertstate="firing"})
        eval_time: 4m45s
        exp_samples:
          - {labels: '{alertname="DaybookNodeCutOff", node="2"}', value: 1}
          - {labels: '{alertname="DaybookNodeStalled", node="5"}', value: 1}
      - expr: count by (alertname, node, peer) (ALERTS{alertstate="firing"})
        eval_time: 29m45s
        exp_samples:
          - {labels: '{alertname="DaybookNodeCutOff", node="2"}', value: 1}
          - {labels: '{alertname="DaybookNodeStalled", node="5"}', value: 1}
          - {labels: '{alertname="DaybookLinkDown", node="3", peer="4"}', value: 1}
          - {labels: '{alertname="DaybookGatewayMissesNode", node="1"}', value: 1}
      - expr: count(ALERTS{alertstate="firing", alertname="DaybookNoSpareNode"})
        eval_time: 30m
        exp_samples:
          - {labels: '{}', value: 1}

  - name: nobody has what node 1 lost; node 2 gets it back from its peers
    interval: 15s
    input_series:
      - {series: 'up{job="daybook", instance="a"}', values: '1x40'}
      - {series: 'daybook_damaged_segments{instance="a", node="1"}', values: '0x3 2x36'}
      - {series: 'daybook_damaged_segments{instance="b", node="1"}', values: '0x3 2x36'}
      - {series: 'daybook_damaged_segments{instance="a", node="2"}', values: '0x3 2x15 0x20'}
    promql_expr_test:
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 5m45s}
      - expr: count by (alertname, node, severity) (ALERTS{alertstate="firing"})
        eval_time: 6m
        exp_samples:
          - {labels: '{alertname="DaybookDamage", node="1", severity="critical"}', value: 1}

  - name: a leader's clock was two minutes ahead
    interval: 15s
    input_series:
      - {series: 'up{job="daybook", instance="a"}', values: '1x40'}
      - {series: 'daybook_node_log_ahead_seconds{instance="a", node="1"}', values: '0x3 120x36'}
      - {series: 'daybook_node_log_ahead_seconds{instance="a", node="2"}', values: '0x3 119x36'}
    alert_rule_test:
      - {alertname: DaybookClockWrong, eval_time: 5m45s}
      - alertname: DaybookClockWrong
        eval_time: 6m
        exp_alerts:
          - exp_labels: {severity: warning}
            exp_annotations:
              summary: The time of the newest event is 120 s ahead of a node's clock.
              description: >-
                No event is lost and the order is right, but `recorded_at` may be wrong by that much.
              runbook_url: docs/guides/runbooks.md#a-wrong-clock

  - name: mail that is owed since the first minute
    interval: 1m
    input_series:
      - {series: 'up{job="daybook", instance="a"}', values: '1x30'}
      - {series: 'daybook_mail_oldest_owed_timestamp_seconds{instance="a"}', values: '0 60x30'}
      - {series: 'daybook_mail_oldest_owed_timestamp_seconds{instance="b"}', values: '0 60x30'}
    alert_rule_test:
      - {alertname: DaybookMailWaits, eval_time: 16m}
      - alertname: DaybookMailWaits
        eval_time: 16m15s
        exp_alerts:
          - exp_labels: {severity: warning}
            exp_annotations:
              summary: Mail has waited for 15m 15s.
              description: No event is lost. Alerts of rules are given up after a day.
              runbook_url: docs/guides/runbooks.md#mail-waits

  - name: a certificate that ends in eleven days
    interval: 1m
    input_series:
      - {series: 'up{job="daybook", instance="a"}', values: '1x70'}
      - series: 'daybook_certificate_expiry_timestamp_seconds{instance="a", holder="node 1"}'
        values: '1000000x70'
      - series: 'daybook_certificate_expiry_timestamp_seconds{instance="a", holder="node 2"}'
        values: '9000000x70'
      # A short-lived public certificate whose renewal is not overdue.
      - series: 'daybook_certificate_expiry_timestamp_seconds{instance="a", holder="web"}'
        values: '500000x70'
      - series: 'daybook_certificate_warning_timestamp_seconds{instance="a", holder="web"}'
        values: '370000x70'
    alert_rule_test:
      - {alertname: DaybookCertificateRunsOut, eval_time: 59m}
      - alertname: DaybookCertificateRunsOut
        eval_time: 61m
        exp_alerts:
          - exp_labels: {severity: warning, holder: node 1}
            exp_annotations:
              summary: The certificate of node 1 runs out in 11d 12h 45m 40s.
              description: Nothing is lost. From then on, new connections to it are refused.
              runbook_url: docs/guides/runbooks.md#expired-certificates

  - name: a node has altered files
    interval: 15s
    input_series:
      - {series: 'up{job="daybook", instance="a"}', values: '1x8'}
      - {series: 'daybook_node_altered{instance="a", node="2"}', values: '0x3 1x4'}
    promql_expr_test:
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 45s}
      - expr: count by (alertname, node) (ALERTS{alertstate="firing"})
        eval_time: 1m
        exp_samples:
          - {labels: '{alertname="DaybookFilesAltered", node="2"}', value: 1}

  - name: a node has replaced its log
    interval: 15s
    input_series:
      - {series: 'up{job="daybook", instance="a"}', values: '1x8'}
      - {series: 'daybook_node_differed{instance="a", node="2"}', values: '0x3 1x4'}
      - {series: 'daybook_node_differed{instance="b", node="2"}', values: '0x3 1x4'}
    promql_expr_test:
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 45s}
      - expr: count by (alertname, node) (ALERTS{alertstate="firing"})
        eval_time: 1m
        exp_samples:
          - {labels: '{alertname="DaybookEventsDiffered", node="2"}', value: 1}

  - name: backup a is 26 hours old after a minute; b has never succeeded
    interval: 15s
    input_series:
      - {series: 'up{job="daybook", instance="a"}', values: '1x8'}
      - {series: 'daybook_backup_last_success_timestamp_seconds{directory="a"}', values: '-93540x8'}
      - {series: 'daybook_backup_last_run_succeeded{directory="a"}', values: '1x8'}
      - {series: 'daybook_backup_last_run_succeeded{directory="b"}', values: '_x5 0x3'}
    promql_expr_test:
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 1m}
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 1m15s
        exp_samples:
          - {labels: '{alertname="DaybookBackupLate"}', value: 2}

  - name: a copy is late, by two gateways
    interval: 15s
    input_series:
      - {series: 'up{job="daybook", instance="a"}', values: '1x8'}
      - {series: 'daybook_findings{instance="a", finding="copy-late"}', values: '0 1x7'}
      - {series: 'daybook_findings{instance="b", finding="copy-late"}', values: '0 1x7'}
    promql_expr_test:
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 1m}
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 2m
        exp_samples:
          - {labels: '{alertname="DaybookCopyLate"}', value: 1}

  - name: one witness is unreachable, and another is ahead of the log
    interval: 1m
    input_series:
      - {series: 'up{job="daybook", instance="a"}', values: '1x70'}
      - {series: 'daybook_witness_failures{instance="a", witness="w1"}', values: '1+1x20'}
      - {series: 'daybook_witness_failures{instance="a", witness="w2"}', values: '0 1+1x20'}
      - {series: 'daybook_witness_conflict{instance="a", witness="w2"}', values: '0 1x20'}
    promql_expr_test:
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 45s}
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 1m
        exp_samples:
          - {labels: '{alertname="DaybookWitnessConflict"}', value: 1}
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 14m45s
        exp_samples:
          - {labels: '{alertname="DaybookWitnessConflict"}', value: 1}
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 16m
        exp_samples:
          - {labels: '{alertname="DaybookWitnessConflict"}', value: 1}
          - {labels: '{alertname="DaybookWitnessFails"}', value: 1}

  - name: signing stalls on one node, then on all
    interval: 1m
    input_series:
      - {series: 'up{job="daybook", instance="a"}', values: '1x70'}
      - {series: 'daybook_node_signing_stalled{instance="a", node="1"}', values: '1x20'}
      - {series: 'daybook_node_signing_stalled{instance="a", node="2"}', values: '0x9 1x10'}
    promql_expr_test:
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 14m45s}
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 15m
        exp_samples:
          - {labels: '{alertname="DaybookSigningStalled"}', value: 1}

  - name: one node has no signing key
    interval: 1m
    input_series:
      - {series: 'up{job="daybook", instance="a"}', values: '1x70'}
      - {series: 'daybook_node_log_key_id{instance="a", node="1"}', values: '77x70'}
      - {series: 'daybook_node_log_key_id{instance="a", node="2"}', values: '0x70'}
    promql_expr_test:
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 59m45s}
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 60m
        exp_samples:
          - {labels: '{alertname="DaybookSigningKeysDiffer"}', value: 1}

  - name: a second gateway takes the monitors over, and later none evaluates them
    interval: 1m
    input_series:
      - {series: 'up{job="daybook", instance="a"}', values: '1x20'}
      - {series: 'daybook_monitors{job="daybook", instance="a"}', values: '2x20'}
      - {series: 'daybook_monitors{job="daybook", instance="b"}', values: '2x20'}
      - {series: 'daybook_gateway_monitors_current{job="daybook", instance="a"}', values: '1 0x19'}
      - {series: 'daybook_gateway_monitors_current{job="daybook", instance="b"}', values: '0 0 1x7 0x10'}
      # A cluster without monitors.
      - {series: 'daybook_monitors{job="other", instance="c"}', values: '0x20'}
      - {series: 'daybook_gateway_monitors_current{job="other", instance="c"}', values: '0x20'}
    promql_expr_test:
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 9m}
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 14m45s}
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 15m
        exp_samples:
          - {labels: '{alertname="DaybookMonitorsNotEvaluated"}', value: 1}
