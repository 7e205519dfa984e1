      # Rules for what no node reports as a problem of its own.
      # A target that only gains a label must not page, so release is ignored and vector(1) excludes unlabeled targets.
      - alert: LimpetNotWatched
        expr: >-
          absent(up{job=~"limpet.*"})
          or max by (cluster, namespace, release) (up{job=~"limpet.*"}) == 0
          or group by (cluster, namespace) (max_over_time(up{job=~"limpet.*"}[1h]))
          unless (group by (cluster, namespace) (up{job=~"limpet.*"}) or vector(1))
          and on () group(up{job=~"limpet.*"})
        for: 2m
        labels: { severity: page, situation: "nobody is watching", runbook: LimpetNotWatched }
        annotations:
          summary: "Prometheus reaches no node of a cluster in a job named limpet...: it is down, or its other alerts cannot fire"
          runbook_url: "https://github.com/limpet-games/limpet/blob/main/docs/operations/runbook.md#limpetnotwatched"
      - alert: LimpetNodeDown
        expr: up{job=~"limpet.*"} == 0
        for: 1m
        labels: { severity: ticket }
        annotations:
          summary: "{{ $labels.instance }} in job {{ $labels.job }} is down"
      - alert: LimpetCrashLoop
        expr: changes(process_start_time_seconds{job=~"limpet.*"}[15m]) > 3
        labels: { severity: ticket }
        annotations:
          summary: "{{ $labels.instance }} has restarted {{ $value }} times in 15 minutes"
      - alert: LimpetLeaseLost
        expr: increase(limpet_host_leases_lost_total[10m]) > 0
        labels: { severity: ticket }
        annotations:
          summary: "{{ $labels.instance }} lost its lease"
      - alert: LimpetJournalDiverged
        expr: >-
          increase(limpet_journal_diverged_total[1h]) > 0
          or (limpet_journal_diverged_total unless limpet_journal_diverged_total offset 10m) > 0
        labels: { severity: ticket }
        annotations:
          summary: "a journal replay of kind {{ $labels.kind }} diverged from the original run"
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
      - alert: LimpetTicksLeftOut
        expr: >-
          sum by (cluster, namespace, release, instance) (rate(limpet_room_ticks_skipped_total[5m]))
          > 0.01 * sum by (cluster, namespace, release, instance) (rate(limpet_room_ticks_total[5m]))
        for: 5m
        labels: { severity: ticket }
        annotations:
          summary: "{{ $labels.instance }} skips more than 1% of room ticks"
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
