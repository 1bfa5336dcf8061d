# What wakes somebody (severity: page) or can wait until the morning (severity: ticket). `what_to_do` is also in
# docs/OPERATIONS.md, "At 3 a.m."; how to use these rules is in docs/MONITORING.md. The job is named `parley`.
groups:
  - name: parley
    rules:
      - alert: ParleyDown
        expr: up{job="parley"} == 0
        for: 1m
        labels: { severity: page }
        annotations:
          summary: "{{ $labels.instance }} does not answer"
          what_to_do: "Start it, and read its last log lines: they say why it ended."
      - alert: ParleyShardsWithoutLeader
        expr: sum(parley_store_shards_led) < max(parley_store_shards)
        for: 1m
        labels: { severity: page }
        annotations:
          summary: "some conversations stand still: nobody leads their shard"
          what_to_do: "Start the nodes that are away: a shard needs more than half of its nodes. `parley doctor` names them."
      - alert: ParleyShardStopped
        expr: parley_store_shards_stopped > 0
        for: 0m
        labels: { severity: page }
        annotations:
          summary: "a shard of {{ $labels.instance }} met a fault and stopped"
          what_to_do: "Keep the data and the log line with the entry’s index, and report it."
      - alert: ParleyDiskLow
        expr: parley_store_disk_low > 0
        for: 0m
        labels: { severity: page }
        annotations:
          summary: "the disk of {{ $labels.instance }} is nearly full: messages are refused"
          what_to_do: "Free space. Sends go on within a second, without a restart."
      - alert: ParleyMessagesLost
        expr: increase(parley_gateway_lost_messages_total[15m]) > 0
        for: 0m
        labels: { severity: page }
        annotations:
          summary: "a device had messages that the log has not"
          what_to_do: "Was a backup brought back without `parley recover`? Else keep the data and the logs, and report it."
      - alert: ParleyReplicasDiffer
        expr: increase(parley_store_state_differences_total[1h]) > 0
        for: 0m
        labels: { severity: page }
        annotations:
          summary: "replicas did different things with the same entries"
          what_to_do: "The node that is wrong repairs itself. If it comes again, test the memory of that machine."
      - alert: ParleyDeliveriesSlow
        expr: >-
          histogram_quantile(0.99, sum by (le) (rate(parley_gateway_delivery_seconds_bucket{to="gateway"}[5m]))) > 0.5
        for: 10m
        labels: { severity: ticket }
        annotations:
          summary: "1 of 100 messages takes longer than {{ $value | humanizeDuration }} to the others"
          what_to_do: 'The dashboard "Parley: why is it slow" tells disk from processor. `parley trace <message>` shows one message.'
      - alert: ParleyDeliveriesOverdue
        expr: >-
          sum(rate(parley_gateway_checked_deliveries_total{outcome="overdue"}[30m])) / sum(rate(parley_gateway_checked_deliveries_total[30m])) > 0.001
        for: 15m
        labels: { severity: ticket }
        annotations:
          summary: "{{ $value | humanizePercentage }} of deliveries are not acknowledged"
          what_to_do: "Was a new version of a client given out? `parley trace <message>` shows which devices have a message."
      - alert: ParleyClientsCutOff
        expr: >-
          sum(rate(parley_gateway_outage_seconds_total[15m])) / (sum(rate(parley_gateway_outage_seconds_total[15m])) + sum(rate(parley_gateway_connected_seconds_total[15m]))) > 0.01
        for: 10m
        labels: { severity: ticket }
        annotations:
          summary: "devices lack a connection for {{ $value | humanizePercentage }} of the time"
          what_to_do: "Look at the proxy in front, at its limits and time-outs, and at `parley_gateway_closes_total` by reason."
      - alert: ParleyDiskSlow
        expr: histogram_quantile(0.99, sum by (le, instance) (rate(parley_store_sync_seconds_bucket[5m]))) > 0.25
        for: 10m
        labels: { severity: ticket }
        annotations:
          summary: "the disk of {{ $labels.instance }} takes {{ $value | humanizeDuration }} to sync"
          what_to_do: "See what else writes there, and the kernel’s log. `parley node drain` has other nodes lead meanwhile."
      - alert: ParleyOverloaded
        expr: sum by (instance) (rate(parley_store_refused_total[5m])) > 1
        for: 5m
        labels: { severity: ticket }
        annotations:
          summary: "{{ $labels.instance }} refuses requests: more comes in than it takes"
          what_to_do: "Clients wait and try again. If the disk is well, it is the processor: add a node, or see who sends so much."
      - alert: ParleyNodesApart
        expr: parley_store_peer_links_down > 0
        for: 5m
        labels: { severity: ticket }
        annotations:
          summary: "{{ $labels.instance }} cannot reach {{ $value }} other nodes"
          what_to_do: "`parley doctor` says which and why: stopped, a firewall, a key file or certificate."
      - alert: ParleyReplicaBehind
        expr: parley_store_follower_lag_entries > 10000
        for: 15m
        labels: { severity: ticket }
        annotations:
          summary: "node {{ $labels.node }} lacks {{ $value }} entries"
          what_to_do: "Stop no further node. If the number does not fall, look at the disk and the network of that node."
      - alert: ParleyFaults
        expr: increase(parley_gateway_refusals_total{reason="INVARIANT"}[15m]) > 0
        for: 0m
        labels: { severity: ticket }
        annotations:
          summary: "requests met a fault of the server at {{ $labels.instance }}"
          what_to_do: 'Its log lines "a request failed" have the cause: report them.'
      - alert: ParleyCertificateEnds
        expr: parley_certificate_end_timestamp_seconds - time() < 7 * 86400
        for: 1h
        labels: { severity: ticket }
        annotations:
          summary: "the certificate of {{ $labels.setting }} at {{ $labels.instance }} ends within a week"
          what_to_do: "Renew it into the same files: the server takes them within seconds."
      - alert: ParleyPushAway
        expr: parley_push_places_away > 0
        for: 15m
        labels: { severity: ticket }
        annotations:
          summary: "a push service takes no notifications"
          what_to_do: "They wait for up to a day. `parley push trace <message>` shows its answer: keys of the platform that ended are the usual cause."
      - alert: ParleyWebhookPaused
        expr: parley_webhooks_paused > 0
        for: 0m
        labels: { severity: ticket }
        annotations:
          summary: "a webhook took nothing for a day and is paused"
          what_to_do: "`parley webhook list` names it and why; then `parley webhook resume <webhook>`."
      - alert: ParleySearchBehind
        expr: parley_search_lag_seconds > 600
        for: 10m
        labels: { severity: ticket }
        annotations:
          summary: "new messages are not found: the index is {{ $value | humanizeDuration }} behind"
          what_to_do: "If parley_search_gave_way_seconds_total rises, the node is full of sends: add a node with the role worker alone. Else look at the accounts’ PostgreSQL. The index catches up by itself."
      - alert: ParleyBackupFails
        expr: parley_backup_failed > 0 or parley_backup_test_failed > 0
        for: 10m
        labels: { severity: ticket }
        annotations:
          summary: "the last backup of {{ $labels.instance }} failed, or did not pass its test"
          what_to_do: "`parley doctor` says why, and docs/BACKUP.md what to do. Until then older backups are all there is."
      - alert: ParleyBackupOld
        expr: parley_backup_age_seconds > 2 * 86400
        for: 1h
        labels: { severity: ticket }
        annotations:
          summary: "the newest backup of {{ $labels.instance }} is {{ $value | humanizeDuration }} old"
          what_to_do: "See with `parley doctor` whether backups are made at all, and whether their place has room."
