# Prometheus alert rules for Troupe members and relays. They complement etcd's mixin, which alerts on leaders, quorum,
# latency and the quota. See docs/operate/monitoring.md.
groups:
  - name: troupe-corruption
    rules:
      - alert: TroupeMemberQuarantined
        expr: troupe_state_quarantined == 1
        for: 5m
        labels:
          severity: critical
        annotations:
          summary: A Troupe member has been quarantined for 5 minutes.
          description: The state of {{ $labels.instance }} is corrupt and has not been replaced. It serves no clients.
          action: >-
            If its log says "permanently quarantined", check its disk and memory, then replace the member. Otherwise
            check that it reaches the leader and has disk space for a snapshot. A large state can take longer to copy.

      # A repair can end between two scrapes, so this reads the counter.
      - alert: TroupeCorruptionDetected
        expr: increase(troupe_state_quarantines_total[1h]) > 0
        labels:
          severity: warning
        annotations:
          summary: A Troupe member found its state corrupt.
          description: >-
            {{ $labels.instance }} quarantined its state within the last hour, to replace it with another member's.
          action: Find the cause in its log under "detected state corruption", and check its disk and memory.

      - alert: TroupeDamagedFiles
        expr: >-
          sum without (kind) (troupe_damaged_files) > 0 or increase(troupe_store_damage_found_total[1h]) > 0
        labels:
          severity: warning
        annotations:
          summary: A Troupe member has found damage on its disk.
          description: "{{ $labels.instance }} has a damaged file, or had one within the last hour."
          action: Check its disk. Its log names the file under "found a damaged file". A lone member cannot repair itself.

      - alert: TroupeScrubOverdue
        expr: >-
          time() - troupe_scrub_last_pass_timestamp_seconds > 3 * 86400
          and time() - process_start_time_seconds > 3 * 86400
        labels:
          severity: warning
        annotations:
          summary: A Troupe member has not verified its files for three days.
          description: Damage on the disk of {{ $labels.instance }} may go unnoticed.
          action: Check its log for "failed to continue the scrub", and its --corrupt-check-time.

      # Every member exports all alarms. The `and` leaves out etcd clusters, whose alarms need other actions.
      - alert: TroupeCorruptAlarm
        expr: >-
          max by (job) (etcd_debugging_server_alarms{alarm_type="CORRUPT"}
          and on (job, instance) troupe_memory_budget_bytes) == 1
        labels:
          severity: critical
        annotations:
          summary: The CORRUPT alarm stops all writes to a Troupe cluster.
          description: >-
            The cluster {{ $labels.job }} has corrupt state that it cannot repair, or a client raised the alarm.
          action: Run "troupectl status" for the fix.

  - name: troupe-health
    rules:
      - alert: TroupeMemberDegraded
        expr: troupe_member_degraded == 1
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: A Troupe member has been degraded for 5 minutes.
          description: The member {{ $labels.instance }} reports {{ $labels.cause }}, and avoids leadership.
          action: Its log says what to check, under "member is degraded".

      - alert: TroupeMemberRefusing
        expr: troupe_member_refusing == 1
        for: 2m
        labels:
          severity: critical
        annotations:
          summary: A degraded Troupe member has been unable to serve writes for 2 minutes.
          description: A disk of {{ $labels.instance }} hangs, or it cannot reach its leader.
          action: Its log says what to check, under "member is degraded". It recovers without a restart.

      - alert: TroupeDiskNearlyFull
        expr: >-
          troupe_disk_available_bytes < troupe_disk_size_bytes / 10
          and troupe_disk_available_bytes < etcd_mvcc_db_total_size_in_bytes + 2 * 1024 ^ 3
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: The disk of a Troupe member is nearly full.
          description: The member {{ $labels.instance }} has {{ $value | humanize1024 }}B left, and stops at none.
          action: Remove other files, or enlarge the volume.

  - name: troupe-quotas
    rules:
      - alert: TroupePrefixNearQuota
        expr: max by (job, prefix) (troupe_prefix_quota_usage_ratio) >= 0.8
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: A prefix uses 80% of its quota or more.
          description: >-
            {{ $labels.prefix }} in {{ $labels.job }} uses {{ $value | humanizePercentage }} of its quota. From 100% on
            it refuses new keys.
          action: Run "troupectl status", which says what fills the prefix and what to do.

  - name: troupe-witness
    rules:
      # The second part finds a voter without --witness whose peer has the flag.
      - alert: TroupeWitnessUnusable
        expr: >-
          max by (job, instance) (troupe_witness_state{state=~"starting|unavailable|missing|outdated|foreign"}) == 1
          or (max by (job, instance) (troupe_witness_state{state="none"}) == 1
          and on (job) troupe_witness_state{state!~"none|unused"} == 1
          unless on (job, instance) etcd_server_is_learner == 1)
        for: 2m
        labels:
          severity: warning
        annotations:
          summary: A Troupe pair cannot use its witness, so the next failure will stop the cluster.
          description: The member {{ $labels.instance }} cannot take over if its peer fails.
          action: Run "troupectl status" for the cause and the fix.

      - alert: TroupeWritesOnOneDisk
        expr: troupe_witness_alone == 1
        for: 2m
        labels:
          severity: critical
        annotations:
          summary: New writes to a Troupe pair exist on one disk.
          description: >-
            {{ $labels.instance }} commits without its peer. If it fails, the cluster stops. If its disk is lost, so are
            those writes.
          action: Start, repair or replace the other member. Do not restart this one until that has caught up.

  - name: troupe-write-stalls
    rules:
      - alert: TroupeWritesStopped
        expr: troupe_rocksdb_writes_stopped == 1
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: RocksDB blocks writes on a Troupe member.
          description: >-
            Flushes or compactions on {{ $labels.instance }} do not keep up or hang. Writes and linearizable reads
            through this member wait or time out.
          action: >-
            Check the disk of its data directory for errors and saturation. Until it recovers, point clients at other
            members, and if it leads, run "troupectl move-leader --find-leader OTHER_MEMBER".

      - alert: TroupeWriteStalls
        expr: rate(troupe_rocksdb_write_stall_seconds_total[5m]) > 0.1
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: RocksDB keeps throttling writes on a Troupe member.
          description: "{{ $labels.instance }} spends {{ $value | humanizePercentage }} of its time in write stalls."
          action: >-
            Find the cause in its log under "RocksDB write stall". Use a faster disk, raise --memory-budget-bytes, or
            reduce the write load.

  - name: troupe-memory
    rules:
      # docs/operate/sizing.md recommends a limit of three times the budget plus 256 MiB. The `unless` leaves out relays.
      - alert: TroupeMemberMemoryHigh
        expr: >-
          process_resident_memory_bytes > 0.9 * (3 * troupe_memory_budget_bytes + 256 * 1024 * 1024)
          unless troupe_relay_upstream_connected
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: A Troupe member uses much more memory than its budget.
          description: >-
            {{ $labels.instance }} uses {{ $value | humanize1024 }}B, over 90% of the memory limit that is recommended
            for its budget.
          action: >-
            Look for large responses and for many connections or watchers, which the budget does not limit. Set
            --max-response-bytes, move watchers to relays, or raise the memory limit.

      # docs/develop/watchers.md allows for the budget, 2 KB per watcher and the program, here 200 MiB.
      - alert: TroupeRelayMemoryHigh
        expr: >-
          process_resident_memory_bytes
          > troupe_memory_budget_bytes + 2048 * etcd_debugging_mvcc_watcher_total + 200 * 1024 * 1024
          and troupe_relay_upstream_connected
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: A Troupe relay uses much more memory than its budget.
          description: >-
            {{ $labels.instance }} uses {{ $value | humanize1024 }}B, more than its budget and watchers explain.
          action: >-
            Set --memory-budget-bytes to at least 128 times the largest transaction, and spread the connections over
            more relays.

      # The share is rarely full: large reads wait from 75% on, and watch events from 87.5%.
      - alert: TroupeConnectionsNearLimit
        expr: max without (edge) (troupe_edge_connections / (troupe_edge_connections_limit > 0)) > 0.8
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: A Troupe member or relay will soon reject new clients.
          description: "{{ $labels.instance }} has {{ $value | humanizePercentage }} of the connections that it allows."
          action: Raise its limit of open files or its memory, or add relays.

      - alert: TroupeUnsentOutputHigh
        expr: troupe_client_unsent_bytes / troupe_client_unsent_limit_bytes > 0.7
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: Slow clients fill the output budget of a Troupe member or relay.
          description: >-
            Unsent responses and events on {{ $labels.instance }} take {{ $value | humanizePercentage }} of their share
            of the memory budget. Large reads may wait, and the streams of slow clients may be reset.
          action: >-
            Find the clients that do not read; "reset stream of slow client" in the log names those that were reset. Fix
            them, move watchers to relays, or raise --memory-budget-bytes.

  - name: troupe-certificates
    rules:
      - alert: TroupeCertificateExpiresSoon
        expr: >-
          (label_replace(troupe_client_certificate_expiry_timestamp_seconds, "listener", "client", "", "")
          or label_replace(troupe_peer_certificate_expiry_timestamp_seconds, "listener", "peer", "", "")
          or label_replace(troupe_witness_certificate_expiry_timestamp_seconds, "listener", "witness", "", ""))
          - time() < 14 * 86400 >= 2 * 86400
        labels:
          severity: warning
        annotations:
          summary: A TLS certificate of a Troupe member or relay expires within 14 days.
          description: >-
            The {{ $labels.file }} file of the {{ $labels.listener }} port of {{ $labels.instance }} expires in
            {{ $value | humanizeDuration }}.
          action: >-
            Replace the file that the log names under "TLS certificate expires soon"; no restart is needed. With auto
            TLS, delete fixtures/ in the data directory and restart.

      - alert: TroupeCertificateExpiryImminent
        expr: >-
          (label_replace(troupe_client_certificate_expiry_timestamp_seconds, "listener", "client", "", "")
          or label_replace(troupe_peer_certificate_expiry_timestamp_seconds, "listener", "peer", "", "")
          or label_replace(troupe_witness_certificate_expiry_timestamp_seconds, "listener", "witness", "", ""))
          - time() < 2 * 86400
        labels:
          severity: critical
        annotations:
          summary: A TLS certificate of a Troupe member or relay expires within 2 days, or has expired.
          description: >-
            The {{ $labels.file }} file of the {{ $labels.listener }} port of {{ $labels.instance }} has
            {{ $value | humanizeDuration }} left. New connections that rely on an expired certificate fail.
          action: >-
            Replace the file that the log names under "TLS certificate" now; no restart is needed. With auto TLS, delete
            fixtures/ in the data directory and restart.

      - alert: TroupeCertificateReloadFailing
        expr: >-
          label_replace(troupe_client_certificate_reload_failing, "listener", "client", "", "") == 1
          or label_replace(troupe_peer_certificate_reload_failing, "listener", "peer", "", "") == 1
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: A Troupe member or relay cannot load a changed TLS file.
          description: >-
            A TLS file of the {{ $labels.listener }} port of {{ $labels.instance }} is invalid. Its last good version
            stays in use, but a restart would fail.
          action: Fix the file that the log names under "failed to reload {{ $labels.listener }} certificates".

  - name: troupe-relays
    rules:
      # Lag in revisions depends on the write rate. This compares with the upstream's revision of a minute ago.
      - alert: TroupeRelayLagging
        expr: troupe_relay_lag_revisions and troupe_relay_revision < troupe_relay_upstream_revision offset 1m
        for: 2m
        labels:
          severity: warning
        annotations:
          summary: A Troupe relay is more than a minute behind its upstream.
          description: >-
            {{ $labels.instance }} is {{ $value | humanize }} revisions behind, so its watchers get events late.
          action: >-
            Check the relay's CPU and its network to the upstream. Spread the watchers over more relays, or narrow
            --prefixes.

      - alert: TroupeRelayDisconnected
        expr: troupe_relay_upstream_connected == 0
        for: 2m
        labels:
          severity: critical
        annotations:
          summary: A Troupe relay does not follow its upstream.
          description: The watchers of {{ $labels.instance }} may be getting no events.
          action: >-
            Read the reason on its /health page. Check that the cluster has a leader, that --endpoints is reachable, and
            that the relay's user may read its prefixes.

      - alert: TroupeRelayDown
        expr: up == 0 and last_over_time(troupe_relay_upstream_connected[1d])
        for: 2m
        labels:
          severity: critical
        annotations:
          summary: A Troupe relay is down.
          description: Prometheus cannot scrape {{ $labels.instance }}.
          action: Check the process, its log and its certificate. If the relay was retired, remove the scrape target.

      - alert: TroupeRelayRejectingCalls
        expr: rate(troupe_relay_rejected_calls_total[5m]) > 0
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: A Troupe relay has no memory left for forwarded calls.
          description: >-
            {{ $labels.instance }} rejects {{ $value | humanize }} calls per second with "too many requests".
          action: Raise its --memory-budget-bytes, add relays, or send key-value traffic directly to the cluster.

  - name: troupe-backup
    rules:
      - alert: TroupeBackupStale
        expr: min by (job) (troupe_backup_age_seconds) > 60
        for: 5m
        labels:
          severity: critical
        annotations:
          summary: The continuous backup is behind the cluster.
          description: A restore from the backup of {{ $labels.job }} would lose the last {{ $value | humanize }} seconds.
          action: Read the log of `troupectl backup run`. Check that it reaches the cluster and can write to its target.

      - alert: TroupeBackupDown
        expr: >-
          count by (job) (last_over_time(troupe_backup_age_seconds[1d]))
          unless count by (job) (troupe_backup_age_seconds)
        for: 5m
        labels:
          severity: critical
        annotations:
          summary: The continuous backup is not running.
          description: No backup process of {{ $labels.job }} answers Prometheus.
          action: Check the process of `troupectl backup run` and its log. If the backup was retired, silence this for a day.

      - alert: TroupeBackupBaseOverdue
        expr: min by (job) (troupe_backup_base_age_seconds - troupe_backup_base_interval_seconds) > 3600
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: The continuous backup takes no new base.
          description: >-
            The next base of {{ $labels.job }} is {{ $value | humanizeDuration }} late. Until it is stored, nothing expires
            and restores take longer.
          action: Read the log of `troupectl backup run`. Check the free space in its TMPDIR and its target.

      - alert: TroupeBackupExpiryFailing
        expr: max by (job) (troupe_backup_expiry_failing) == 1
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: The continuous backup cannot remove expired files, or merge old ones.
          description: The target of {{ $labels.job }} keeps growing.
          action: Read the log of `troupectl backup run`. Check that it may write and delete files in its target.
