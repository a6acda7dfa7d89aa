# promtool test rules alerts_long_test.yml
#
# As alerts_test.yml, for alerts that take an hour or a day: with fewer evaluations.

rule_files: [alerts.yml]
evaluation_interval: 5m

tests:
  - name: node 1 repairs a chunk; node 2 did so long ago, and is silent for a while
    interval: 5m
    input_series:
      - {series: 'up{job="daybook", instance="a"}', values: '1x400'}
      - {series: 'daybook_node_up{instance="a", node="1"}', values: '1x400'}
      - {series: 'daybook_repair_chunks_total{instance="a", node="1"}', values: '0x11 1x388'}
      - {series: 'daybook_repair_entries_total{instance="a", node="1"}', values: '0x400'}
      - {series: 'daybook_node_up{instance="a", node="2"}', values: '1x6 0 1x392'}
      - {series: 'daybook_repair_chunks_total{instance="a", node="2"}', values: '0x400'}
      - {series: 'daybook_repair_entries_total{instance="a", node="2"}', values: '7x6 0 7x392'}
    promql_expr_test:
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 55m}
      - expr: count by (alertname, node) (ALERTS{alertstate="firing"})
        eval_time: 1h
        exp_samples:
          - {labels: '{alertname="DaybookDiskLosesData", node="1"}', value: 1}
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 25h5m}

  - name: node 1 is full in a week, node 2 later; nothing is said before a day has passed
    interval: 5m
    input_series:
      - {series: 'up{job="daybook", instance="a"}', values: '1x300'}
      - {series: 'daybook_node_up{instance="a", node="1"}', values: '1x300'}
      - {series: 'daybook_node_disk_free_bytes{instance="a", node="1"}', values: '1000000-500x300'}
      - {series: 'daybook_node_disk_watermark_bytes{instance="a", node="1"}', values: '1000x300'}
      - {series: 'daybook_node_up{instance="a", node="2"}', values: '1x300'}
      - {series: 'daybook_node_disk_free_bytes{instance="a", node="2"}', values: '1000000-400x300'}
      - {series: 'daybook_node_disk_watermark_bytes{instance="a", node="2"}', values: '1000x300'}
      - {series: 'daybook_node_disk_free_bytes{instance="b", node="2"}', values: '1000000-400x100 stale'}
      - {series: 'daybook_node_disk_watermark_bytes{instance="b", node="2"}', values: '1000x100 stale'}
    promql_expr_test:
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 24h10m}
      - expr: count by (alertname, node) (ALERTS{alertstate="firing"})
        eval_time: 24h15m
        exp_samples:
          - {labels: '{alertname="DaybookDiskFillsUp", node="1"}', value: 1}

  - name: a client with an old token; a scanner that goes away
    interval: 5m
    input_series:
      - {series: 'up{job="daybook", instance="a"}', values: '1x30'}
      - {series: 'daybook_gateway_requests_total{job="daybook", instance="a", status="401"}', values: '0+1x30'}
      - {series: 'daybook_gateway_requests_total{job="scanned", instance="a", status="401"}', values: '0+9x8 72x22'}
      - {series: 'daybook_gateway_requests_total{job="scanned", instance="a", status="503"}', values: '0+9x30'}
      - {series: 'daybook_gateway_events_refused_total{job="scanned", instance="a"}', values: '0x30'}
    promql_expr_test:
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 1h}
      - expr: count by (alertname, job) (ALERTS{alertstate="firing"})
        eval_time: 1h5m
        exp_samples:
          - {labels: '{alertname="DaybookRefusesClients", job="daybook"}', value: 1}

  - name: an import fills the disk within hours; the node was silent before
    interval: 5m
    input_series:
      - {series: 'up{job="daybook", instance="a"}', values: '1x40'}
      - {series: 'daybook_node_up{instance="a", node="1"}', values: '0x3 1x40'}
      - {series: 'daybook_node_disk_free_bytes{instance="a", node="1"}', values: '0x3 600000-10000x40'}
      - {series: 'daybook_node_disk_watermark_bytes{instance="a", node="1"}', values: '0x3 1000x40'}
    alert_rule_test:
      - {alertname: DaybookDiskFillsUp, eval_time: 90m}
      - alertname: DaybookDiskFillsUp
        eval_time: 95m
        exp_alerts:
          - exp_labels: {node: '1', severity: warning}
            exp_annotations:
              summary: >-
                The disk of node 1 has 438.5kiB left: enough for less than a week, or for hours if
                this load lasts.
              description: Nothing is lost. The node accepts no events once its disk is full.
              runbook_url: docs/guides/runbooks.md#a-full-disk

  - name: a compaction without a majority; an erasure that waits
    interval: 1m
    input_series:
      - {series: 'up{job="daybook", instance="a"}', values: '1x90'}
      - {series: 'daybook_node_compaction_failed{instance="a", node="1"}', values: '0x90'}
      - {series: 'daybook_node_compaction_failed{instance="a", node="2"}', values: '0x90'}
      - {series: 'daybook_node_compaction_abandoned{instance="a", node="1"}', values: '0x4 1x85'}
      - {series: 'daybook_node_compaction_abandoned{instance="a", node="2"}', values: '0x4 1x85'}
      - {series: 'daybook_node_erasures_pending{instance="a", node="1"}', values: '0x4 2x85'}
      - {series: 'daybook_node_erasures_pending{instance="a", node="2"}', values: '0x4 2x20 0x65'}
    promql_expr_test:
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 15m}
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples:
          - {labels: '{alertname="DaybookCompactionIncomplete"}', value: 1}
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 1h
        exp_samples:
          - {labels: '{alertname="DaybookCompactionIncomplete"}', value: 1}
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 1h5m
        exp_samples:
          - {labels: '{alertname="DaybookCompactionIncomplete"}', value: 1}
          - {labels: '{alertname="DaybookErasureWaits"}', value: 1}

  - name: sink siem gets nothing, loki is slow, hook has everything; notifications are unread
    interval: 15s
    input_series:
      - {series: 'up{job="daybook", instance="a"}', values: '1x260'}
      - {series: 'daybook_sink_behind_entries{instance="a", sink="siem"}', values: '0x19 5+1x240'}
      - {series: 'daybook_sink_position{instance="a", sink="siem"}', values: '70x260'}
      - {series: 'daybook_sink_behind_entries{instance="a", sink="loki"}', values: '500x260'}
      - {series: 'daybook_sink_position{instance="a", sink="loki"}', values: '70+1x260'}
      - {series: 'daybook_sink_behind_entries{instance="a", sink="hook"}', values: '0x260'}
      - {series: 'daybook_sink_position{instance="a", sink="hook"}', values: '70x260'}
      - {series: 'daybook_mail_notifications_unread{instance="a"}', values: '0x19 1x240'}
      - {series: 'daybook_mail_notifications_unread{instance="b"}', values: '0x19 1x240'}
      - {series: 'daybook_mail_oldest_owed_timestamp_seconds{instance="a"}', values: '0x260'}
    promql_expr_test:
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 15m}
      - expr: count by (alertname, sink) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples:
          - {labels: '{alertname="DaybookSinkStuck", sink="siem"}', value: 1}
      - expr: count by (alertname, sink) (ALERTS{alertstate="firing"})
        eval_time: 1h
        exp_samples:
          - {labels: '{alertname="DaybookSinkStuck", sink="siem"}', value: 1}
      - expr: count by (alertname, sink) (ALERTS{alertstate="firing"})
        eval_time: 1h5m
        exp_samples:
          - {labels: '{alertname="DaybookSinkStuck", sink="siem"}', value: 1}
          - {labels: '{alertname="DaybookNotificationsUnread"}', value: 1}

  - name: node 2 is replaced by node 4, which nobody promotes
    interval: 5m
    input_series:
      - {series: 'up{job="daybook", instance="a"}', values: '1x20'}
      - {series: 'daybook_member_voter{instance="a", node="1"}', values: '1x20'}
      - {series: 'daybook_member_voter{instance="b", node="1"}', values: '1x20'}
      - {series: 'daybook_member_voter{instance="a", node="2"}', values: '1 1 stale'}
      - {series: 'daybook_member_voter{instance="b", node="2"}', values: '1 1 stale'}
      - {series: 'daybook_member_voter{instance="a", node="3"}', values: '1x20'}
      - {series: 'daybook_member_voter{instance="b", node="3"}', values: '1x20'}
      - {series: 'daybook_member_voter{instance="a", node="4"}', values: '_ _ 0x18'}
      - {series: 'daybook_member_voter{instance="b", node="4"}', values: '_ _ 0x18'}
    promql_expr_test:
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 65m}
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 70m
        exp_samples:
          - {labels: '{alertname="DaybookVoterMissing"}', value: 1}

  - name: a finding without an alert of its own, and one that has one
    interval: 5m
    input_series:
      - {series: 'up{job="daybook", instance="a"}', values: '1x20'}
      - {series: 'daybook_findings{instance="a", finding="log-key-missing"}', values: '1x20'}
      - {series: 'daybook_findings{instance="b", finding="log-key-missing"}', values: '1x20'}
      - {series: 'daybook_findings{instance="a", finding="node-silent"}', values: '1x20'}
      - {series: 'daybook_findings{instance="a", finding="sink-skipped"}', values: '0x20'}
    promql_expr_test:
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 55m}
      - expr: count by (alertname, finding) (ALERTS{alertstate="firing"})
        eval_time: 1h
        exp_samples:
          - {labels: '{alertname="DaybookFinding", finding="log-key-missing"}', value: 1}

  - name: a subscription is a day behind, at first only because it is new; another one is catching up
    interval: 5m
    input_series:
      - {series: 'up{job="daybook", instance="a"}', values: '1x20'}
      - series: 'daybook_subscription_oldest_unread_age_seconds{instance="a", application="billing", subscription="copy"}'
        values: '90000+300x20'
      - series: 'daybook_subscription_oldest_unread_age_seconds{instance="b", application="billing", subscription="copy"}'
        values: '90000+300x20'
      - series: 'daybook_subscription_oldest_unread_age_seconds{instance="a", application="billing", subscription="mail"}'
        values: '900000-300x20'
      - {series: 'daybook_findings{instance="a", finding="subscription-overdue"}', values: '0x5 1x14'}
    promql_expr_test:
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 35m}
      - expr: count by (alertname, subscription) (ALERTS{alertstate="firing"})
        eval_time: 95m
        exp_samples:
          - {labels: '{alertname="DaybookSubscriptionOverdue"}', value: 1}
