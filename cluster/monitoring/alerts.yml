# Alerts for a Daybook cluster. Prometheus must scrape its gateways as the job `daybook`.
#
# severity: critical   events are refused or data are at risk now: wake somebody
#           warning    nothing is lost yet: look at it the same day
#
# runbook_url is a path in Daybook's documentation, because every site keeps that elsewhere. To get
# links, put the address or directory in front, such as /usr/share/doc/daybook:
#
#   sed -i 's|runbook_url: |&https://wiki.example.com/daybook/|' alerts.yml
#
# The words after an alert's name are the findings of `daybook doctor` that it covers. DaybookFinding
# covers all others.
#
# Several gateways report the same node: `max without (instance)` makes one alert of it. Gateways of
# release 0.1.0 report 0 for what they do not know of a silent node: `and daybook_node_up == 1` leaves
# that out.

groups:
  - name: daybook-service
    rules:
      # Without a leader, or with one that finds too few voters with room on their disks.
      - alert: DaybookTakesNoEvents  # no-majority no-leader leader-not-serving leader-unreached
        expr: daybook_cluster_has_leader == 0 or daybook_cluster_disks_full == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: Gateway {{ $labels.instance }} cannot accept events.
          description: >-
            Acknowledged events are safe. New ones are refused, and are lost unless clients repeat
            them.
          runbook_url: docs/guides/runbooks.md#no-events-are-taken

      - alert: DaybookNoGateway
        expr: |
          sum without (instance) (up{job="daybook"}) == 0
            or absent(up{job="daybook"})
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: No gateway answers.
          description: >-
            Acknowledged events are safe. New ones are lost unless clients repeat them. Without a
            gateway, no other alert can fire.
          runbook_url: docs/guides/runbooks.md#a-gateway-is-down

      - alert: DaybookGatewayDown
        expr: |
          up{job="daybook"} == 0
            and ignoring (instance) sum without (instance) (up{job="daybook"}) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: Gateway {{ $labels.instance }} does not answer.
          description: Nothing is lost. Clients that know only this gateway cannot post.
          runbook_url: docs/guides/runbooks.md#a-gateway-is-down

      # Clients wait at most 5 s. 0.5 s is an election in every minute, or a disk that hangs.
      - alert: DaybookAcknowledgesSlowly
        expr: |
          histogram_quantile(0.99, sum without (instance) (
            rate(daybook_gateway_append_duration_seconds_bucket[5m]))) > 0.5
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: One event in a hundred waits longer than {{ printf "%.1f" $value }} s.
          description: Nothing is lost. Clients with short timeouts may give up.
          runbook_url: docs/guides/runbooks.md#events-are-taken-slowly

      # A scanner or one mistake ends within the hour; a client with an old token does not.
      - alert: DaybookRefusesClients
        expr: |
          sum without (instance, status) (
            increase(daybook_gateway_requests_total{status=~"400|401|403|413"}[15m])) > 0
          or sum without (instance) (increase(daybook_gateway_events_refused_total[15m])) > 0
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: Gateways have been refusing requests for an hour.
          description: >-
            The events in these requests are not recorded. The answers say why: a token, a
            permission or the data are wrong.
          runbook_url: docs/guides/runbooks.md#clients-are-refused

  - name: daybook-copies
    rules:
      # Repairs since the node's start, with gaps while it is silent: a 0 would count all again.
      - record: node:daybook_repairs:max
        expr: |
          max without (instance) (
            daybook_repair_chunks_total + daybook_repair_entries_total
              and daybook_node_up == 1)

      - alert: DaybookNodeDown  # node-silent
        expr: max without (instance) (daybook_node_up) == 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: Node {{ $labels.node }} does not answer.
          description: >-
            Nothing is lost, but new events have one copy less. With three nodes, the next loss
            stops the cluster.
          runbook_url: docs/guides/runbooks.md#a-node-is-down

      # Some entries are always under way, and a new node catches up for a while.
      - alert: DaybookNodeLags
        expr: |
          max without (instance) (
            min_over_time(daybook_member_lag_entries[5m]) > 20
              and delta(daybook_member_lag_entries[5m]) >= 0
              unless daybook_member_disk_went_back == 1
          ) and max without (instance) (daybook_node_up) == 1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: Node {{ $labels.node }} answers, but does not store new events.
          description: New events have one copy less, as if the node were down.
          runbook_url: docs/guides/runbooks.md#a-node-lags

      # Of a node that is down, DaybookNodeDown tells; of a disk that went back, its own alert.
      - alert: DaybookNodeCutOff  # node-cut-off
        expr: |
          max without (instance) (daybook_member_answers_leader) == 0
            and max without (instance) (daybook_node_up) == 1
            unless max without (instance) (daybook_member_disk_went_back) == 1
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: Node {{ $labels.node }} runs, but does not answer the leader.
          description: New events have one copy less, as if the node were down.
          runbook_url: docs/guides/runbooks.md#a-link-is-down

      # Between two nodes that both answer the leader.
      - alert: DaybookLinkDown  # link-down
        expr: |
          max without (instance) (daybook_node_hears_peer) == 0
            and ignoring (peer) max without (instance) (daybook_member_answers_leader) == 1
            and ignoring (node) label_replace(
              max without (instance) (daybook_member_answers_leader) == 1,
              "peer", "$1", "node", "(.*)")
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: Node {{ $labels.node }} does not hear node {{ $labels.peer }}.
          description: Nothing is lost. But there may be no majority once the leader stops.
          runbook_url: docs/guides/runbooks.md#a-link-is-down

      - alert: DaybookGatewayMissesNode
        expr: |
          daybook_node_up == 0
            and ignoring (instance) max without (instance) (daybook_node_up) == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: Gateway {{ $labels.instance }} does not reach node {{ $labels.node }}.
          description: Other gateways do. This one accepts no events while that node leads.
          runbook_url: docs/guides/runbooks.md#a-link-is-down

      # However few entries it lacks.
      - alert: DaybookNodeStalled  # node-stalled
        expr: |
          max without (instance) (daybook_member_no_progress_seconds) > 60
            and max without (instance) (daybook_member_answers_leader) == 1
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: Node {{ $labels.node }} lags, and makes no progress.
          description: New events have one copy less, as if the node were down.
          runbook_url: docs/guides/runbooks.md#a-node-lags

      # Longer than a restart and its catch-up. One or two voters never survive a loss.
      - alert: DaybookNoSpareNode
        expr: |
          max without (instance) (daybook_cluster_survives_node_loss) == 0
            and max without (instance) (sum without (node) (daybook_member_voter)) > 2
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: The cluster does not survive the loss of another node.
          description: Events are accepted. `daybook doctor` says why. Stop no node meanwhile.
          runbook_url: docs/guides/runbooks.md#stop-a-node-for-maintenance

      # Somebody forgot to promote or to add the node that replaces another.
      - alert: DaybookVoterMissing  # voter-missing
        expr: max without (instance) (sum without (node) (daybook_member_voter)) % 2 == 0
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: The cluster has an even number of voters.
          description: >-
            Nothing is lost. But it tolerates no more losses than with one voter less: with two
            voters, none.
          runbook_url: docs/guides/runbooks.md#a-voter-is-missing

      - alert: DaybookDiskWentBack  # disk-went-back
        expr: max without (instance) (daybook_member_disk_went_back) == 1
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: Node {{ $labels.node }} has lost events that it had acknowledged.
          description: >-
            Its disk is new or was set back. The other nodes have the events. This one does not
            count until it is replaced.
          runbook_url: docs/guides/runbooks.md#a-disk-was-set-back

      - alert: DaybookFilesAltered  # files-altered
        expr: max without (instance) (daybook_node_altered) == 1
        labels: {severity: critical}
        annotations:
          summary: Node {{ $labels.node }} has altered files that are not repaired.
          description: >-
            Its archive contradicts the signed tree, its removal records or a peer. Readers may get
            edited events from it.
          runbook_url: docs/guides/runbooks.md#altered-files

      - alert: DaybookEventsDiffered  # events-differed
        expr: max without (instance) (daybook_node_differed) == 1
        labels: {severity: critical}
        annotations:
          summary: Node {{ $labels.node }} had other events than the majority.
          description: >-
            It now has the majority's events. Disks were rolled back, or files were changed. A log
            that it has set aside may have the only copy of some events.
          runbook_url: docs/guides/runbooks.md#a-node-had-other-events

      - alert: DaybookWitnessConflict  # witness-conflict
        expr: max without (instance) (daybook_witness_conflict) == 1
        labels: {severity: critical}
        annotations:
          summary: Witness {{ $labels.witness }} has a checkpoint that the log does not continue.
          description: >-
            The log was set back or changed, or its key signed another log. Signed events may be
            missing.
          runbook_url: docs/guides/runbooks.md#the-log-conflicts-with-a-witness

      - alert: DaybookDamage  # damage-unmended damage-under-repair
        expr: max without (instance) (daybook_damaged_segments) > 0
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: Node {{ $labels.node }} has damaged files and gets no good copy from its peers.
          description: >-
            Some events cannot be read on this node. They are lost if no other node or backup has
            them.
          runbook_url: docs/guides/runbooks.md#damaged-files

      - alert: DaybookDiskLosesData  # disk-damages
        expr: increase(node:daybook_repairs:max[1d]) > 0
        labels: {severity: warning}
        annotations:
          summary: Node {{ $labels.node }} has repaired damaged files in the last day.
          description: Nothing is lost. But its disk returned wrong data, and may do so again.
          runbook_url: docs/guides/runbooks.md#damaged-files

  - name: daybook-disks
    rules:
      # Bytes until the node takes no more events; 0 while it is silent.
      - record: node:daybook_disk_room_bytes:max
        expr: |
          max without (instance) (
            daybook_node_disk_free_bytes - daybook_node_disk_watermark_bytes)

      - alert: DaybookDiskFull  # disk-full
        expr: max without (instance) (daybook_node_disk_low) == 1
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: The disk of node {{ $labels.node }} is full.
          description: >-
            Nothing is lost. But all nodes store the same, and the cluster accepts no events once half
            of the disks are full.
          runbook_url: docs/guides/runbooks.md#a-full-disk

      # By what the last day took, or the last hour. Neither says anything before it has passed.
      - alert: DaybookDiskFillsUp
        expr: |
          node:daybook_disk_room_bytes:max > 0 and (
            node:daybook_disk_room_bytes:max
              < 7 * (node:daybook_disk_room_bytes:max offset 1d - node:daybook_disk_room_bytes:max)
            or node:daybook_disk_room_bytes:max
              < 6 * (node:daybook_disk_room_bytes:max offset 1h - node:daybook_disk_room_bytes:max))
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: >-
            The disk of node {{ $labels.node }} has {{ humanize1024 $value }}B left: enough for less
            than a week, or for hours if this load lasts.
          description: Nothing is lost. The node accepts no events once its disk is full.
          runbook_url: docs/guides/runbooks.md#a-full-disk

  - name: daybook-care
    rules:
      - alert: DaybookClockWrong  # log-ahead
        expr: max without (instance, node) (daybook_node_log_ahead_seconds) > 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: The time of the newest event is {{ $value }} s ahead of a node's clock.
          description: >-
            No event is lost and the order is right, but `recorded_at` may be wrong by that much.
          runbook_url: docs/guides/runbooks.md#a-wrong-clock

      - alert: DaybookWitnessFails  # witness-failing
        expr: daybook_witness_failures > 0 unless daybook_witness_conflict == 1
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: Witness {{ $labels.witness }} signs nothing for gateway {{ $labels.instance }}.
          description: Nothing is lost. New checkpoints and proofs lack its cosignature.
          runbook_url: docs/guides/runbooks.md#a-witness-does-not-sign

      # On all nodes: one that lags or is cut off has its own alert. Also fires without any key.
      - alert: DaybookSigningStalled  # signing-stalled
        expr: min without (instance, node) (daybook_node_signing_stalled) == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: New events are not signed.
          description: Nothing is lost. These events have no proofs, and cannot be exported with one.
          runbook_url: docs/guides/runbooks.md#checkpoints-are-not-signed

      # Longer than the restarts of a key rotation. A missing key has the id 0.
      - alert: DaybookSigningKeysDiffer  # log-keys-differ
        expr: |
          max without (instance, node) (daybook_node_log_key_id)
            != min without (instance, node) (daybook_node_log_key_id)
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: A node lacks the log's signing key, or has another one.
          description: Nothing is lost. Proofs may stop or fail when the leader changes.
          runbook_url: docs/guides/runbooks.md#checkpoints-are-not-signed

      # They are renewed by a command; whoever looks once a month has the time for it.
      - alert: DaybookCertificateRunsOut  # certificate-runs-out
        expr: |
          min without (instance) (daybook_certificate_expiry_timestamp_seconds) - time() < 21 * 86400
          unless min without (instance) (daybook_certificate_warning_timestamp_seconds) > time()
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: The certificate of {{ $labels.holder }} runs out in {{ humanizeDuration $value }}.
          description: Nothing is lost. From then on, new connections to it are refused.
          runbook_url: docs/guides/runbooks.md#expired-certificates

      - alert: DaybookCompactionIncomplete  # compaction-failed
        expr: |
          max without (instance, node) (
            daybook_node_compaction_failed + daybook_node_compaction_abandoned) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: A compaction did not complete.
          description: Nothing is lost. Old revisions still take disk space.
          runbook_url: docs/guides/runbooks.md#a-compaction-does-not-complete

      - alert: DaybookFinding
        expr: |
          max without (instance) (daybook_findings{
            finding!~"no-majority|no-leader|leader-not-serving|leader-unreached|node-silent",
            finding!~"node-cut-off|node-stalled|link-down|disk-went-back|files-altered",
            finding!~"events-differed|witness-conflict|damage-unmended|damage-under-repair",
            finding!~"disk-damages|disk-full|log-ahead|witness-failing|signing-stalled",
            finding!~"log-keys-differ|certificate-runs-out|compaction-failed",
            finding!~"erasures-pending|mail-stuck|sink-paused|sink-waiting",
            finding!~"notifications-unread|voter-missing|subscription-overdue|copy-late"}) > 0
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: Daybook has reported {{ $labels.finding }} for an hour.
          description: The console's Cluster page and `daybook doctor` say what it means.
          runbook_url: docs/guides/runbooks.md#another-finding

      - alert: DaybookCopyLate  # copy-late
        expr: max without (instance) (daybook_findings{finding="copy-late"}) > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: A copy that follows the log is more than five minutes behind.
          description: The newer events are on the nodes alone. `daybook status` shows the last error.
          runbook_url: docs/guides/runbooks.md#the-copy-is-late

      # From the node exporter of the host that makes backups.
      - alert: DaybookBackupLate
        expr: >-
          time() - daybook_backup_last_success_timestamp_seconds > 26 * 3600
          or daybook_backup_last_run_succeeded == 0
        labels: {severity: warning}
        annotations:
          summary: The backup in {{ $labels.directory }} is late, or its last run failed.
          description: Events since the last good backup are on the nodes alone.
          runbook_url: docs/guides/runbooks.md#a-backup-is-late

      - alert: DaybookErasureWaits  # erasures-pending
        expr: max without (instance, node) (daybook_node_erasures_pending) > 0
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: Erased data are still on the disks of nodes.
          description: Nobody can read them through Daybook, but they are in its files.
          runbook_url: docs/guides/runbooks.md#an-erasure-waits

  - name: daybook-delivery
    rules:
      - alert: DaybookMailWaits  # mail-stuck
        expr: |
          time() - (max without (instance) (daybook_mail_oldest_owed_timestamp_seconds) > 0) > 900
        labels: {severity: warning}
        annotations:
          summary: Mail has waited for {{ humanizeDuration $value }}.
          description: No event is lost. Alerts of rules are given up after a day.
          runbook_url: docs/guides/runbooks.md#mail-waits

      - alert: DaybookMonitorsNotEvaluated
        expr: |
          max without (instance) (daybook_monitors) > 0
            unless max without (instance) (daybook_gateway_monitors_current) == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: No gateway is up to date with the monitors.
          description: No event is lost, but scripts may fail or stay away without a message.
          runbook_url: docs/guides/runbooks.md#monitors-are-not-evaluated

      # Not `daybook_sink_troubled`: that stays 0 for a sink that no gateway delivers to.
      - alert: DaybookSinkStuck  # sink-paused sink-waiting
        expr: |
          max without (instance) (
            min_over_time(daybook_sink_behind_entries[5m]) > 0
              and changes(daybook_sink_position[5m]) == 0)
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: Sink {{ $labels.sink }} gets no events.
          description: >-
            They wait in the log. A compaction that removes them does not wait for the sink.
          runbook_url: docs/guides/runbooks.md#a-sink-gets-no-events

      # Not the age of the oldest unread revision: a new or reset subscription has a day to catch up.
      - alert: DaybookSubscriptionOverdue  # subscription-overdue
        expr: max without (instance) (daybook_findings{finding="subscription-overdue"}) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: A subscription is more than a day behind.
          description: >-
            Its reader has stopped, is too slow, or does not acknowledge its pages.
            `daybook doctor` names it.
          runbook_url: docs/guides/runbooks.md#a-subscription-is-not-read

      - alert: DaybookNotificationsUnread  # notifications-unread
        expr: max without (instance) (daybook_mail_notifications_unread) > 0
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: Notifications have been unread for an hour.
          description: >-
            They name mail that was given up, events that a sink refused, and hosts whose times may
            be read wrongly.
          runbook_url: docs/guides/runbooks.md#unread-notifications
