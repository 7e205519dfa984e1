# Alert rules. docs/operations/runbook.md explains each alert and its remedy.
#
# Clusters that share a Prometheus must differ in at least one of the target labels cluster, namespace and release.
#
# increase() ignores what a process counted before its first scrape. Where that matters, such as for rooms that fail
# on load, a rule also matches a counter that did not exist ten minutes ago.
groups:
  - name: limpet
    rules:
      # Processes
      - alert: LimpetNodeDown
        expr: up{job=~"limpet.*"} == 0
        for: 1m
        labels: { severity: page }
        annotations:
          summary: "{{ $labels.instance }} in job {{ $labels.job }} is down"
      # A target that only gains a label must not page, so release is ignored and vector(1) excludes unlabeled targets.
      - alert: LimpetNotWatched
        expr: >-
          absent(up{job=~"limpet.*"})
          or group by (cluster, namespace) (max_over_time(up{job=~"limpet.*"}[1h]))
          unless (group by (cluster, namespace) (up{job=~"limpet.*"}) or vector(1))
          and on () group(up{job=~"limpet.*"})
        for: 5m
        labels: { severity: page }
        annotations:
          summary: "a cluster has no Prometheus target in a job named limpet..., so its other alerts cannot fire"
      - alert: LimpetCrashLoop
        expr: changes(process_start_time_seconds{job=~"limpet.*"}[15m]) > 3
        labels: { severity: page }
        annotations:
          summary: "{{ $labels.instance }} has restarted {{ $value }} times in 15 minutes"
      - alert: LimpetKindDown
        expr: limpet_isolated_running == 0 unless on (cluster, namespace, release, job, instance) limpet_host_draining == 1
        for: 1m
        labels: { severity: page }
        annotations:
          summary: "the process of isolated kind {{ $labels.kind }} is down on {{ $labels.instance }}"
      - alert: LimpetNotReady
        expr: limpet_problems{problem="not_ready"} == 1
        for: 5m
        labels: { severity: page }
        annotations:
          summary: "{{ $labels.instance }} is running but accepts no players or rooms"
      - alert: LimpetNoHost
        expr: >-
          max by (cluster, namespace, release) (limpet_members_hosts) == 0
          or max by (cluster, namespace, release, kind) (limpet_members_kind_hosts) == 0
          unless on (cluster, namespace, release) max by (cluster, namespace, release) (limpet_members_hosts) == 0
        for: 1m
        labels: { severity: page }
        annotations:
          summary: "no host accepts new rooms{{ with $labels.kind }} of kind {{ . }}{{ end }}"
      - alert: LimpetDrainLasts
        expr: limpet_host_draining == 1
        for: 15m
        labels: { severity: ticket }
        annotations:
          summary: "{{ $labels.instance }} has been draining for 15 minutes and accepts no new rooms"

      # Store
      - alert: LimpetStoreDoesNotAnswer
        expr: limpet_problems{problem=~"store_full|store_refuses|store_silent"} == 1
        for: 10s
        labels: { severity: page }
        annotations:
          summary: "{{ $labels.instance }} cannot write to the store: {{ $labels.problem }}"
      - alert: LimpetClaimsRejected
        expr: limpet_problems{problem=~"claims_rejected|reminders_rejected"} == 1
        for: 10s
        labels: { severity: page }
        annotations:
          summary: "the store rejects the claims or reminders of {{ $labels.instance }}: rooms do not start there, or stall"
      - alert: LimpetHostWithoutLease
        expr: limpet_host_lease < 1
        for: 15s
        labels: { severity: page }
        annotations:
          summary: "{{ $labels.instance }} has no lease: its rooms are paused or running without the store"
      - alert: LimpetLeaseLost
        expr: increase(limpet_host_leases_lost_total[10m]) > 0
        labels: { severity: ticket }
        annotations:
          summary: "{{ $labels.instance }} lost its lease"
      - alert: LimpetStoreLostData
        expr: sum by (cluster, namespace, release, lost) (increase(limpet_host_store_losses_total[15m])) > 0
        labels: { severity: page }
        annotations:
          summary: "the store lost data ({{ $labels.lost }}); live rooms were saved again"
      - alert: LimpetStoreVolatile
        expr: max by (cluster, namespace, release) (limpet_problems{problem="store_volatile"}) > 0
        for: 5m
        labels: { severity: page }
        annotations:
          summary: "Redis has neither a replica nor an append-only file: its crash would lose confirmed data"
      - alert: LimpetStoreAwaitsRestore
        expr: max by (cluster, namespace, release) (limpet_problems{problem="store_awaits_restore"}) > 0
        labels: { severity: page }
        annotations:
          summary: "the store has lost its data: rooms that are not live wait for a restore, or for limpet accept-loss"
      - alert: LimpetStoreFills
        expr: max by (cluster, namespace, release, store) (limpet_store_used_bytes / (limpet_store_limit_bytes > 0)) > 0.85
        for: 5m
        labels: { severity: ticket }
        annotations:
          summary: "the store ({{ $labels.store }}) is {{ $value | humanizePercentage }} full; a full store saves no rooms"
      - alert: LimpetBackupsFail
        expr: limpet_problems{problem=~"backups_fail|backups_overdue|backups_too_large|remote_backups_fail|backup_check_fails|bucket_taken|bucket_of_other_store|backup_key_unsaved"} > 0
        for: 10m
        labels: { severity: ticket }
        annotations:
          summary: "backups on {{ $labels.instance }} need attention: {{ $labels.problem }}"
      - alert: LimpetNotDeployed
        expr: limpet_problems{problem="not_deployed"} > 0
        for: 1m
        labels: { severity: ticket }
        annotations:
          summary: "{{ $labels.instance }} has started with an earlier build than the latest"
      - alert: LimpetBuildRefused
        expr: limpet_problems{problem="build_refused"} > 0
        for: 1m
        labels: { severity: ticket }
        annotations:
          summary: "{{ $labels.instance }} refuses a new build, because stored rooms would break or lose data"
      - alert: LimpetDataTemporary
        expr: limpet_problems{problem="data_temporary"} > 0
        for: 1m
        labels: { severity: ticket }
        annotations:
          summary: "{{ $labels.instance }} will lose its data with its container"
      - alert: LimpetSecondServer
        expr: limpet_problems{problem=~"second_server|store_shared"} > 0
        for: 1m
        labels: { severity: ticket }
        annotations:
          summary: "{{ $labels.instance }} shares its Redis with another server"
      - alert: LimpetReplicationAsync
        expr: max by (cluster, namespace, release) (limpet_problems{problem="replication_async"}) > 0
        for: 5m
        labels: { severity: ticket }
        annotations:
          summary: "writes do not wait for a Redis replica: a failover can lose confirmed data"
      - alert: LimpetStoresDiffer
        expr: limpet_host_other_stores_hosts > 0
        labels: { severity: page }
        annotations:
          summary: "{{ $value }} hosts use a different store from {{ $labels.instance }}: rooms can run twice (split brain)"
      - alert: LimpetUnsavedChangesOld
        expr: max by (cluster, namespace, release, instance, kind) (limpet_checkpoint_unsaved_seconds) > 30
        for: 30s
        labels: { severity: page }
        annotations:
          summary: "a room of kind {{ $labels.kind }} on {{ $labels.instance }} has had unsaved changes for {{ $value | humanizeDuration }}"
      - alert: LimpetCheckpointsRefused
        expr: >-
          increase(limpet_checkpoint_refused_total[10m]) > 0
          or (limpet_checkpoint_refused_total unless limpet_checkpoint_refused_total offset 10m) > 0
        labels: { severity: ticket }
        annotations:
          summary: "checkpoints of kind {{ $labels.kind }} on {{ $labels.instance }} are too large or cannot be encoded"
      - alert: LimpetCheckpointsDamaged
        expr: >-
          increase(limpet_store_set_aside_total[1h]) > 0
          or (limpet_store_set_aside_total unless limpet_store_set_aside_total offset 10m) > 0
        labels: { severity: ticket }
        annotations:
          summary: "{{ $labels.instance }} found a corrupt {{ $labels.what }} in the store and reverted to the state before it"
      - alert: LimpetStoreDamaged
        expr: limpet_problems{problem=~"store_damaged|sync_fails"} == 1
        labels: { severity: page }
        annotations:
          summary: "{{ $labels.instance }} found its SQLite database damaged, or could not sync it to disk"
      - alert: LimpetRecordsUnreadable
        expr: limpet_problems{problem="records_unreadable"} == 1
        labels: { severity: ticket }
        annotations:
          summary: "the checkpoint keys of {{ $labels.instance }} do not open some records; bans among them may not apply"
      - alert: LimpetDataLost
        expr: >-
          increase(limpet_room_originals_total[1h]) > 0
          or (limpet_room_originals_total unless limpet_room_originals_total offset 10m) > 0
        labels: { severity: page }
        annotations:
          summary: "rooms of kind {{ $labels.kind }} on {{ $labels.instance }} lost stored data; their copies are kept for 7 days"
      - alert: LimpetCallsFailed
        expr: limpet_rooms_with_failed_calls > 0
        for: 2m
        labels: { severity: ticket }
        annotations:
          summary: "{{ $value }} rooms on {{ $labels.instance }} have timers, replies or results that keep failing"
      - alert: LimpetTimersSpin
        expr: limpet_rooms_with_spinning_timers > 0
        for: 2m
        labels: { severity: ticket }
        annotations:
          summary: "{{ $value }} rooms on {{ $labels.instance }} have a timer that keeps setting itself in the past"
      - alert: LimpetJournalFrozen
        expr: limpet_journal_frozen_rooms > 0
        for: 10s
        labels: { severity: page }
        annotations:
          summary: "{{ $value }} rooms of kind {{ $labels.kind }} on {{ $labels.instance }} are paused because their journals cannot be stored"
      - alert: LimpetJournalDiverged
        expr: >-
          increase(limpet_journal_diverged_total[1h]) > 0
          or (limpet_journal_diverged_total unless limpet_journal_diverged_total offset 10m) > 0
        labels: { severity: ticket }
        annotations:
          summary: "a journal replay of kind {{ $labels.kind }} diverged from the original run"

      # Players
      - alert: LimpetPlayersWithoutRoom
        expr: sum by (cluster, namespace, release) (limpet_gateway_sessions_waiting) > 0
        for: 30s
        labels: { severity: page }
        annotations:
          summary: "{{ $value }} players are waiting for their room"
      - alert: LimpetLoginsRefused
        expr: >-
          sum by (cluster, namespace, release, instance) (increase(limpet_gateway_auth_failed_total[5m])) >= 5
          and sum by (cluster, namespace, release, instance) (increase(limpet_gateway_auth_failed_total[5m]))
          > sum by (cluster, namespace, release, instance) (increase(limpet_gateway_frames_total{direction="out",type="welcome"}[5m]))
        labels: { severity: page }
        annotations:
          summary: "{{ $labels.instance }} rejects most logins: {{ $value | humanize }} in 5 minutes"
      - alert: LimpetJoinsFail
        expr: >-
          sum by (cluster, namespace, release, instance) (increase(limpet_gateway_joins_total{result=~"unavailable|timeout|kind_unavailable|room_broken|busy"}[5m])) >= 5
          and sum by (cluster, namespace, release, instance) (increase(limpet_gateway_joins_total{result=~"unavailable|timeout|kind_unavailable|room_broken|busy"}[5m]))
          > sum by (cluster, namespace, release, instance) (increase(limpet_gateway_joins_total{result="ok"}[5m]))
        labels: { severity: page }
        annotations:
          summary: "most joins fail on {{ $labels.instance }}: {{ $value | humanize }} in 5 minutes"
      - alert: LimpetHandshakesRefused
        expr: sum by (cluster, namespace, release, instance) (rate(limpet_gateway_handshakes_total{result!="ok"}[5m])) > 10
        for: 5m
        labels: { severity: ticket }
        annotations:
          summary: "{{ $labels.instance }} rejects {{ $value | humanize }} connections per second"
      - alert: LimpetSlowClients
        expr: sum by (cluster, namespace, release, instance) (rate(limpet_gateway_outbox_dropped_total[5m])) > 100
        for: 10m
        labels: { severity: ticket }
        annotations:
          summary: "{{ $labels.instance }} is dropping messages for slow clients"

      # Game code
      - alert: LimpetRoomsFail
        expr: >-
          sum by (cluster, namespace, release, kind) (increase(limpet_room_endings_total{reason="failed"}[10m])) > 0
          or sum by (cluster, namespace, release, kind) (limpet_room_endings_total{reason="failed"} unless limpet_room_endings_total offset 10m) > 0
        labels: { severity: ticket }
        annotations:
          summary: "game code of kind {{ $labels.kind }} panicked {{ $value | humanize }} times in 10 minutes"
      - alert: LimpetHandlersFail
        expr: limpet_problems{problem="handlers_fail",severity="critical"} == 1
        for: 30s
        labels: { severity: page }
        annotations:
          summary: "a handler of the game on {{ $labels.instance }} returns an error for nearly every call"
      - alert: LimpetRoutesFail
        expr: limpet_problems{problem="routes_fail"} == 1
        for: 1m
        labels: { severity: ticket }
        annotations:
          summary: "an HTTP route of the game on {{ $labels.instance }}, such as a sign-in, fails for most requests"
      - alert: LimpetBehaviorChanged
        expr: limpet_problems{problem="behavior_changed",severity="critical"} == 1
        for: 30s
        labels: { severity: page }
        annotations:
          summary: "the new build on {{ $labels.instance }} refuses, kicks, closes or misreads nearly everything, unlike the previous one"
      - alert: LimpetRoomsBroken
        expr: sum by (cluster, namespace, release) (limpet_rooms_broken) > 0
        for: 1m
        labels: { severity: page }
        annotations:
          summary: "{{ $value }} requested rooms are broken and cannot run"
      - alert: LimpetRoomStuck
        expr: >-
          increase(limpet_room_stuck_total[5m]) > 0
          or (limpet_room_stuck_total unless limpet_room_stuck_total offset 10m) > 0
        labels: { severity: page }
        annotations:
          summary: "a callback of kind {{ $labels.kind }} on {{ $labels.instance }} blocked for more than a second"
      - alert: LimpetTasksDoNotWork
        expr: >-
          sum by (cluster, namespace, release, kind, task) (increase(limpet_task_runs_total{result="again"}[10m])) > 0
          unless sum by (cluster, namespace, release, kind, task) (increase(limpet_task_runs_total{result!="again"}[10m])) > 0
        for: 5m
        labels: { severity: ticket }
        annotations:
          summary: "task {{ $labels.task }} of kind {{ $labels.kind }} has not succeeded for 10 minutes"
      - alert: LimpetMessagesStalled
        expr: limpet_messages_stalled_seconds > 60
        for: 1m
        labels: { severity: ticket }
        annotations:
          summary: "messages from a room of kind {{ $labels.kind }} on {{ $labels.instance }} are not being delivered"

      # Load. A node reports these causes only after they have lasted.
      - alert: LimpetCodeSlow
        expr: limpet_problems{problem=~"code_slow|state_large",severity="critical"} == 1
        for: 10s
        labels: { severity: page }
        annotations:
          summary: "rooms on {{ $labels.instance }} are unplayable because of their own work: {{ $labels.problem }}"
      - alert: LimpetHostBusy
        expr: limpet_problems{problem="host_busy",severity="critical"} == 1
        for: 10s
        labels: { severity: page }
        annotations:
          summary: "rooms on {{ $labels.instance }} are unplayable because it is short of CPU"
      - alert: LimpetStoreSlow
        expr: limpet_problems{problem="store_slow",severity="critical"} == 1
        for: 10s
        labels: { severity: page }
        annotations:
          summary: "players on {{ $labels.instance }} are waiting for a slow store"
      - alert: LimpetMemoryGrows
        expr: limpet_problems{problem="memory_growing",severity="critical"} == 1
        for: 10s
        labels: { severity: page }
        annotations:
          summary: "{{ $labels.instance }} keeps growing and is about to run out of memory"
      - alert: LimpetDegrading
        expr: limpet_problems{problem=~"code_slow|state_large|room_hot|host_busy|store_slow|memory_growing|goroutines_leak|handlers_fail|inputs_undecodable|behavior_changed|state_growing|state_near_limit|state_over_limit",severity="warning"} == 1
        for: 2m
        labels: { severity: ticket }
        annotations:
          summary: "{{ $labels.instance }} has a problem that players may soon notice: {{ $labels.problem }}"
      - alert: LimpetShortOfResources
        expr: limpet_pressure_level > 0
        for: 1m
        labels: { severity: page }
        annotations:
          summary: "{{ $labels.instance }} is low on memory or file descriptors and is shedding load"
      - alert: LimpetNodeFull
        expr: limpet_capacity_used_ratio{resource=~"connections|rooms"} >= 0.9
        for: 5m
        labels: { severity: ticket }
        annotations:
          summary: "{{ $labels.instance }} is at {{ $value | humanizePercentage }} of its maximum {{ $labels.resource }}"
      - alert: LimpetCPUFull
        expr: limpet_problems{problem="cpu_full"} == 1
        for: 1m
        labels: { severity: page }
        annotations:
          summary: "{{ $labels.instance }} makes new players wait, because the CPUs are at their limit"
      - alert: LimpetAddressLimited
        expr: limpet_problems{problem="address_limited"} == 1
        for: 5m
        labels: { severity: ticket }
        annotations:
          summary: "{{ $labels.instance }} rejects players because their address is at a limit"
      - alert: LimpetRoomsLate
        expr: histogram_quantile(0.99, sum by (cluster, namespace, release, le, instance) (rate(limpet_room_lateness_seconds_bucket[5m]))) > 0.1
        for: 5m
        labels: { severity: ticket }
        annotations:
          summary: "p99 room lag on {{ $labels.instance }} is {{ $value | humanizeDuration }}"
      - alert: LimpetTicksLeftOut
        expr: >-
          sum by (cluster, namespace, release, instance) (rate(limpet_room_ticks_skipped_total[5m]))
          > 0.01 * sum by (cluster, namespace, release, instance) (rate(limpet_room_ticks_total[5m]))
        for: 5m
        labels: { severity: ticket }
        annotations:
          summary: "{{ $labels.instance }} skips more than 1% of room ticks"

      # Migrations and restarts
      - alert: LimpetMovesFail
        expr: sum by (cluster, namespace, release, instance) (increase(limpet_host_moves_total{result="failed"}[10m])) > 20
        labels: { severity: ticket }
        annotations:
          summary: "room migrations from {{ $labels.instance }} are failing"
      - alert: LimpetRestartCostRooms
        expr: sum by (cluster, namespace, release, instance) (increase(limpet_host_restart_losses_total[15m])) > 0
        labels: { severity: ticket }
        annotations:
          summary: "a restart of {{ $labels.instance }} rewound or lost rooms"

      - alert: LimpetBuildsDiffer
        expr: count by (cluster, namespace, release, program) (count by (cluster, namespace, release, program, version) (limpet_build_info)) > 1
        for: 1h
        labels: { severity: ticket }
        annotations:
          summary: "{{ $value }} builds of {{ $labels.program }} have been running together for an hour"

      # Network, clocks, keys
      - alert: LimpetViewsDisagree
        expr: count by (cluster, namespace, release) (count_values by (cluster, namespace, release) ("value", limpet_members_hosts)) > 1
        for: 2m
        labels: { severity: ticket }
        annotations:
          summary: "nodes disagree on the number of hosts"
      # A rolling upgrade breaks each link once or twice.
      - alert: LimpetLinksBreak
        expr: >-
          sum by (cluster, namespace, release, instance) (increase(limpet_link_down_total[10m]))
          > 10 + 4 * sum by (cluster, namespace, release, instance) (max_over_time(limpet_link_links[10m]))
        labels: { severity: ticket }
        annotations:
          summary: "links of {{ $labels.instance }} keep breaking"
      - alert: LimpetClockOff
        expr: abs(limpet_clock_ahead_seconds) >= 1
        for: 1m
        labels: { severity: ticket }
        annotations:
          summary: "the clock of {{ $labels.instance }} differs from the store's by {{ $value | humanizeDuration }}"
      - alert: LimpetKeysMissing
        expr: limpet_auth_keys == 0
        for: 1m
        labels: { severity: page }
        annotations:
          summary: "{{ $labels.instance }} has no keys to verify player tokens, so logins fail there"
      - alert: LimpetKeysNotLoaded
        expr: limpet_keys_current == 0
        for: 10m
        labels: { severity: ticket }
        annotations:
          summary: "{{ $labels.instance }} cannot reload its keys ({{ $labels.keys }}) and is using the previous ones"
      - alert: LimpetCertificateExpired
        expr: limpet_certificate_expires_seconds - time() < 0
        labels: { severity: page }
        annotations:
          summary: "the {{ $labels.for }} certificate of {{ $labels.instance }} has expired"
      # The threshold is 20% of the lifetime, and at most two weeks.
      - alert: LimpetCertificateExpires
        expr: limpet_certificate_expires_seconds - time() < clamp_max((limpet_certificate_expires_seconds - limpet_certificate_begins_seconds) / 5, 14 * 86400)
        for: 1m
        labels: { severity: ticket }
        annotations:
          summary: "the {{ $labels.for }} certificate of {{ $labels.instance }} expires in {{ $value | humanizeDuration }}"
