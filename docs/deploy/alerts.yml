# Alerts of Prometheus for NoriKV: name this file under `rule_files`, and scrape the nodes as the job `norikv`.
groups:
  - name: norikv
    rules:
      - alert: NorikvNodeUnreachable
        expr: up{job="norikv"} == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} does not answer"
          description: "Start it again. Its log/norikv.log says why it ended; `norikv doctor` says what its cluster lacks."

      - alert: NorikvNodeLost
        expr: norikv_members{state="faulty"} > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} misses nodes of its cluster: {{ $value }}"
          description: "Groups go on as long as a majority of their replicas is there. Bring the nodes back before another one goes."

      - alert: NorikvNodeNotReady
        expr: norikv_ready == 0
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} runs, but cannot serve"
          description: "Its /readyz says why. Stop no other node."

      - alert: NorikvNodeHalted
        # The node ends after the one scrape that shows this.
        expr: max_over_time(norikv_halted[15m]) > 0
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} stopped after a disk failure"
          description: "Its standard error names the cause. If the disk is full, make room. If it is broken, start the node on an empty one."

      - alert: NorikvDiskFull
        # Compactions move a full node back and forth across its reserve.
        expr: max_over_time(norikv_disk_full[5m]) > 0
        labels: {severity: critical}
        annotations:
          summary: "The disk of {{ $labels.instance }} is full, so its groups refuse new data"
          description: "Delete keys, or enlarge the disk. Writes resume when there is room."

      - alert: NorikvDiskAlmostFull
        expr: (norikv_disk_free_bytes - norikv_disk_reserve_bytes) / norikv_disk_size_bytes < 0.1
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "{{ $value | humanizePercentage }} of the disk of {{ $labels.instance }} is left for data"
          description: "A full node's groups refuse new data. Enlarge the disk, or add nodes."

      - alert: NorikvStoreOutgrowsDisk
        expr: deriv(norikv_store_bytes[6h]) * 86400 > norikv_disk_free_bytes
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "At this rate the store of {{ $labels.instance }} fills its disk within a day"
          description: "Look for a client that writes more than usual, or enlarge the disk."

      - alert: NorikvKeysVanished
        expr: max by (job) (norikv_keys) < (max by (job) (norikv_keys offset 1h) >= 1000) / 2
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "More than half of the keys were deleted or expired within an hour"
          description: "If nobody meant that, stop `norikv backup prune` before it removes the backups that have them."

      - alert: NorikvCertificateEndsSoon
        expr: norikv_certificate_expiry_timestamp_seconds - time() < 30 * 86400
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The {{ $labels.certificate }} certificate of {{ $labels.instance }} expires in {{ $value | humanizeDuration }}"
          description: "Replace it in the node's folder tls. If the alert stays, the node's log says why it refused the new one."

      - alert: NorikvClockWrong
        expr: norikv_clock_ahead_seconds != 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The clock of {{ $labels.instance }} differs from the majority's by {{ $value | humanizeDuration }}"
          description: "Check its time service. If a majority of the clocks is wrong, values expire at the wrong time."

      - alert: NorikvLogDamaged
        expr: increase(norikv_log_damaged_total[1h]) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} found damage in its log"
          description: "It mends that from memory or from its peers, if norikv_log_repaired_total goes up. The disk may be failing."

      - alert: NorikvRequestsFail
        expr: |-
          sum by (instance) (rate(norikv_requests_total{outcome=~"no_leader|timed_out|overloaded|corrupt|no_space|internal"}[5m]))
            / sum by (instance) (rate(norikv_requests_total[5m])) > 0.01
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "{{ $value | humanizePercentage }} of the requests to {{ $labels.instance }} fail"
          description: "`norikv doctor` names nodes that are away and groups without a majority."

      - alert: NorikvRequestsRejected
        expr: |-
          sum by (instance, code) (rate(norikv_responses_total{code=~"unauthenticated|forbidden|overloaded|invalid|too_large"}[5m]))
            / on (instance) group_left sum by (instance) (rate(norikv_responses_total[5m])) > 0.05
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} rejects {{ $value | humanizePercentage }} of its requests as {{ $labels.code }}"
          description: "The audit log names clients without a valid token. For `overloaded`, run `norikv doctor`, and check the rate limit."

      - alert: NorikvRequestsQueue
        expr: rate(norikv_admission_wait_seconds_sum[5m]) / rate(norikv_admission_wait_seconds_count[5m]) > 0.5
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "Requests wait {{ $value | humanizeDuration }} for admission at {{ $labels.instance }}"
          description: "Clients send more than the cluster can serve. `norikv doctor` names the saturated resource."

      - alert: NorikvLockHeldLong
        expr: norikv_lock_age_seconds > 10
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "A transaction has locked keys at {{ $labels.instance }} for {{ $value | humanizeDuration }}"
          description: "Requests for these keys time out. `norikv doctor` names the group that decides the transaction; bring back its majority."

      - alert: NorikvTransactionsConflict
        expr: |-
          rate(norikv_transaction_conflicts_total[5m]) / rate(norikv_transaction_attempts_total[5m]) > 0.2
            and rate(norikv_transaction_attempts_total[5m]) > 1
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value | humanizePercentage }} of the attempts of transactions at {{ $labels.instance }} meet a locked key"
          description: "Transactions across groups queue for a few hot keys. Spread their writes over more keys, or give these keys one tag."

      - alert: NorikvSyncSlow
        expr: histogram_quantile(0.99, sum by (instance, le) (rate(norikv_log_sync_seconds_bucket[5m]))) > 0.1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "1 % of the syncs of {{ $labels.instance }} take longer than {{ $value | humanizeDuration }}"
          description: "Every write waits for the disks of a majority. Look for others who write to this disk."

      - alert: NorikvStoreCorrupt
        expr: norikv_store_damaged > 0 or increase(norikv_store_corruptions_total[1h]) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has found a corrupt file in its store"
          description: "The node repairs itself if it can. Its log names the file. If this recurs, replace the disk."

      - alert: NorikvRepairStalled
        expr: norikv_repairs_stalled > 0
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} cannot repair its corrupt data"
          description: "Some keys may be unreadable, and backups may fail. `norikv doctor` says what the repair needs."

      - alert: NorikvScrubOverdue
        expr: norikv_store_scrub_age_seconds > 8 * 24 * 3600
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has not checked all of its tables for over eight days"
          description: "Corruption may go unnoticed. Compactions leave the scrub no time, or the node keeps restarting."

      - alert: NorikvDiskStalled
        expr: max_over_time(norikv_disk_stalled[5m]) > 0
        labels: {severity: critical}
        annotations:
          summary: "The disk of {{ $labels.instance }} hangs, or is much slower than those of its peers"
          description: "The node hands over its leaderships if it can. `norikv doctor` says whether it may stop."

      - alert: NorikvLinkCut
        expr: norikv_link_cut > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} cannot reach a node that others can"
          description: "Some replicas get no writes. `norikv doctor` names the two nodes; let UDP pass between them."

      - alert: NorikvLeadersKeepChanging
        expr: increase(norikv_leader_changes_total[5m]) > 0
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} hears of new leaders all the time"
          description: "Heartbeats come too late: the network or the processors are overloaded, or election_timeout_ms is too short for them."

      - alert: NorikvNodesStrange
        # A peer that is refused again for the same reason counts once.
        expr: |-
          sum by (instance) (increase(norikv_frames_refused_total[10m])) > 0
            or sum by (instance) (increase(norikv_peers_refused_total[1h])) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} refuses other nodes, or they refuse it"
          description: "A node belongs to another cluster, or has a wrong certificate. log/norikv.log names it."
