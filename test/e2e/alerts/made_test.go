//go:build e2e

package alerts

// made are series of a host, a value every 15 seconds, and the alerts that they fire. "0x40 1x260" is a counter whose first
// event comes after ten minutes, and "_x40 1x260" one of a process that started then.
var made = []struct {
	fires  string
	series []string
}{
	{"LimpetNodeDown page", []string{`up{instance="host-2"} 0x300`}},
	{"LimpetCrashLoop page", []string{`process_start_time_seconds 0+60x300`}},
	{"", []string{`process_start_time_seconds 0x40 600x2 630x260`}},
	{"LimpetKindDown page", []string{`limpet_isolated_running{kind="chat"} 0x300`}},
	{"LimpetNotReady page", []string{`limpet_problems{problem="not_ready",severity="warning"} 1x300`}},
	{"LimpetNoHost page", []string{`limpet_members_hosts 3x300`, `limpet_members_kind_hosts{kind="chat"} 0x300`, `limpet_members_kind_hosts{kind="arena"} 2x300`}},
	{"LimpetNoHost page", []string{`limpet_members_hosts 0x300`}},
	{"LimpetDrainLasts ticket", []string{`limpet_host_draining 1x300`}},
	{"", []string{`limpet_host_draining 0x40 1x40 0x220`}},

	{"LimpetClaimsRejected page", []string{`limpet_problems{problem="claims_rejected",severity="critical"} 1x300`}},
	{"LimpetStoreDoesNotAnswer page", []string{`limpet_problems{problem="store_full",severity="critical"} 1x300`}},
	{"LimpetStoreFills ticket", []string{`limpet_store_used_bytes{store="redis"} 90x300`, `limpet_store_limit_bytes{store="redis"} 100x300`}},
	{"", []string{`limpet_store_used_bytes{store="redis"} 90x300`, `limpet_store_limit_bytes{store="redis"} 0x300`}},
	{"LimpetBackupsFail ticket", []string{`limpet_problems{problem="backups_fail",severity="warning"} 1x300`}},
	{"LimpetDataTemporary ticket", []string{`limpet_problems{problem="data_temporary",severity="warning"} 1x300`}},
	{"LimpetSecondServer ticket", []string{`limpet_problems{problem="second_server",severity="warning"} 1x300`}},
	{"LimpetBuildRefused ticket", []string{`limpet_problems{problem="build_refused",severity="warning"} 1x300`}},
	{"LimpetNotDeployed ticket", []string{`limpet_problems{problem="not_deployed",severity="warning"} 1x300`}},
	{"LimpetReplicationAsync ticket", []string{`limpet_problems{problem="replication_async",severity="warning"} 1x300`}},
	{"LimpetHostWithoutLease page", []string{`limpet_host_lease -1x300`}},
	{"LimpetLeaseLost ticket", []string{`limpet_host_leases_lost_total 0x40 1x260`}},
	{"LimpetStoreLostData page", []string{`limpet_host_store_losses_total{lost="everything"} 0x40 1x260`}},
	{"LimpetStoresDiffer page", []string{`limpet_host_other_stores_hosts 1x300`}},
	{"LimpetUnsavedChangesOld page", []string{`limpet_checkpoint_unsaved_seconds{kind="chat"} 0+15x300`}},
	{"LimpetCheckpointsRefused ticket", []string{`limpet_checkpoint_refused_total{kind="chat"} 0x40 1x260`}},
	{"LimpetCheckpointsRefused ticket", []string{`limpet_checkpoint_refused_total{kind="chat"} _x40 1x260`}},
	{"LimpetCheckpointsDamaged ticket", []string{`limpet_store_set_aside_total{what="checkpoint"} 0x40 1x260`}},
	{"LimpetCheckpointsDamaged ticket", []string{`limpet_store_set_aside_total{what="checkpoint"} _x40 1x260`}},
	{"LimpetRecordsUnreadable ticket", []string{`limpet_problems{problem="records_unreadable",severity="warning"} 1x300`}},
	{"LimpetStoreDamaged page", []string{`limpet_problems{problem="store_damaged",severity="warning"} 1x300`}},
	{"LimpetDataLost page", []string{`limpet_room_originals_total{kind="chat"} 0x40 1x260`}},
	{"LimpetDataLost page", []string{`limpet_room_originals_total{kind="chat"} _x40 1x260`}},
	{"LimpetCallsFailed ticket", []string{`limpet_rooms_with_failed_calls 1x300`}},
	{"LimpetTimersSpin ticket", []string{`limpet_rooms_with_spinning_timers 1x300`}},
	{"LimpetJournalFrozen page", []string{`limpet_journal_frozen_rooms{kind="chat"} 3x300`}},
	{"LimpetJournalDiverged ticket", []string{`limpet_journal_diverged_total{kind="chat"} 0x40 1x260`}},
	{"LimpetJournalDiverged ticket", []string{`limpet_journal_diverged_total{kind="chat"} _x40 1x260`}},

	{"LimpetPlayersWithoutRoom page", []string{`limpet_gateway_sessions_waiting 54x300`}},
	{"LimpetLoginsRefused page", []string{`limpet_gateway_auth_failed_total 0x40 6x260`, `limpet_gateway_frames_total{direction="out",type="welcome"} 0x300`}},
	{"", []string{`limpet_gateway_auth_failed_total 0x40 6x260`, `limpet_gateway_frames_total{direction="out",type="welcome"} 0x40 60x260`}},
	{"LimpetJoinsFail page", []string{`limpet_gateway_joins_total{what="join",result="unavailable"} 0x40 6x260`, `limpet_gateway_joins_total{what="join",result="ok"} 0x300`}},
	{"", []string{`limpet_gateway_joins_total{what="join",result="room_full"} 0+6x300`, `limpet_gateway_joins_total{what="join",result="ok"} 0x300`}},
	{"LimpetHandshakesRefused ticket", []string{`limpet_gateway_handshakes_total{result="full"} 0+200x300`}},
	{"LimpetSlowClients ticket", []string{`limpet_gateway_outbox_dropped_total{reason="slow"} 0+2000x300`}},

	{"LimpetRoomsFail ticket", []string{`limpet_room_endings_total{kind="chat",reason="failed"} 0x40 1x260`}},
	{"LimpetRoomsFail ticket", []string{`limpet_room_endings_total{kind="chat",reason="failed"} _x40 1x260`}},
	{"", []string{`limpet_room_endings_total{kind="chat",reason="moved"} 0+1x300`}},
	{"LimpetRoutesFail ticket", []string{`limpet_problems{problem="routes_fail",severity="warning"} 1x300`}},
	{"LimpetHandlersFail page", []string{`limpet_problems{problem="handlers_fail",severity="critical"} 1x300`}},
	{"LimpetBehaviorChanged page", []string{`limpet_problems{problem="behavior_changed",severity="critical"} 1x300`}},
	{"LimpetRoomsBroken page", []string{`limpet_rooms_broken 1x300`}},
	{"LimpetRoomStuck page", []string{`limpet_room_stuck_total{kind="chat"} 0x40 1x260`}},
	{"LimpetRoomStuck page", []string{`limpet_room_stuck_total{kind="chat"} _x40 1x260`}},
	{"LimpetTasksDoNotWork ticket", []string{`limpet_task_runs_total{kind="chat",task="report",result="again"} 0+1x300`, `limpet_task_runs_total{kind="chat",task="report",result="done"} 0x300`}},
	{"", []string{`limpet_task_runs_total{kind="chat",task="report",result="again"} 0+1x300`, `limpet_task_runs_total{kind="chat",task="report",result="done"} 0+1x300`}},
	{"LimpetMessagesStalled ticket", []string{`limpet_messages_stalled_seconds{kind="chat"} 0+15x300`}},
	{"", []string{`limpet_messages_stalled_seconds{kind="chat"} 5x300`}},

	{"LimpetCodeSlow page", []string{`limpet_problems{problem="code_slow",severity="critical"} 1x300`}},
	{"LimpetHostBusy page", []string{`limpet_problems{problem="host_busy",severity="critical"} 1x300`}},
	{"LimpetStoreSlow page", []string{`limpet_problems{problem="store_slow",severity="critical"} 1x300`}},
	{"LimpetMemoryGrows page", []string{`limpet_problems{problem="memory_growing",severity="critical"} 1x300`}},
	{"LimpetDegrading ticket", []string{`limpet_problems{problem="room_hot",severity="warning"} 1x300`}},
	{"LimpetShortOfResources page", []string{`limpet_pressure_level 1x300`}},
	{"LimpetNodeFull ticket", []string{`limpet_capacity_used_ratio{resource="rooms"} 0.95x300`}},
	{"LimpetCPUFull page", []string{`limpet_problems{problem="cpu_full",severity="warning"} 1x300`}},
	{"LimpetAddressLimited ticket", []string{`limpet_problems{problem="address_limited",severity="warning"} 1x300`}},
	{"LimpetRoomsLate ticket", []string{`limpet_room_lateness_seconds_bucket{le="0.1"} 0x300`, `limpet_room_lateness_seconds_bucket{le="0.4"} 0+9x300`, `limpet_room_lateness_seconds_bucket{le="+Inf"} 0+9x300`}},
	{"LimpetTicksLeftOut ticket", []string{`limpet_room_ticks_total{kind="chat"} 0+100x300`, `limpet_room_ticks_skipped_total{kind="chat"} 0+9x300`}},

	{"LimpetMovesFail ticket", []string{`limpet_host_moves_total{result="failed",cause="drain"} 0+1x300`}},
	{"LimpetBuildsDiffer ticket", []string{`limpet_build_info{program="roomd",version="1"} 1x300`, `limpet_build_info{program="roomd",version="2"} 1x300`}},
	{"LimpetRestartCostRooms ticket", []string{`limpet_host_restart_losses_total{loss="rewound"} 0x40 5x260`}},
	{"LimpetViewsDisagree ticket", []string{`limpet_members_hosts 3x300`, `limpet_members_hosts{instance="host-2"} 2x300`}},
	{"LimpetLinksBreak ticket", []string{`limpet_link_links 3x300`, `limpet_link_down_total 0+1x300`}},
	{"", []string{`limpet_link_links 40x300`, `limpet_link_down_total 0x40 0+2x40 80x220`}}, // a rollout
	{"LimpetClockOff ticket", []string{`limpet_clock_ahead_seconds -3600x300`}},
	{"LimpetKeysMissing page", []string{`limpet_auth_keys 0x300`}},
	{"LimpetKeysNotLoaded ticket", []string{`limpet_keys_current{keys="cluster"} 0x300`}},

	// Certificates that live for an hour, the first renewed in time, and one that lives for a year. The clock begins at 0.
	{"", []string{`limpet_certificate_begins_seconds{for="links"} 0x160 2400x140`, `limpet_certificate_expires_seconds{for="links"} 3600x160 6000x140`}},
	{"LimpetCertificateExpires ticket", []string{`limpet_certificate_begins_seconds{for="links"} 600x300`, `limpet_certificate_expires_seconds{for="links"} 4200x300`}},
	{"LimpetCertificateExpired page, LimpetCertificateExpires ticket", []string{`limpet_certificate_begins_seconds{for="links"} 0x300`, `limpet_certificate_expires_seconds{for="links"} 3000x300`}},
	{"", []string{`limpet_certificate_begins_seconds{for="links"} -30000000x300`, `limpet_certificate_expires_seconds{for="links"} 1500000x300`}},
}
