package health

import "github.com/limpet-games/limpet/internal/ops/api"

// Mistakes in the setup of serve, which are easy to make on a hosting platform. Its gateway reports them.
var (
	DataTemporary = condition(byGateways, api.Warning, "data_temporary", Condition{
		Title: "The server's data will be lost with its container, or in a reboot", Runbook: "LimpetDataTemporary",
		Do: "Put the data directory on a disk, or in a container on a named volume. To keep the present data, first run limpet backup DIR, and copy that directory out."})
	SecondServer = condition(byGateways, api.Warning, "second_server", Condition{
		Title: "Another server uses the same Redis: players cannot reach the rooms that run there", Runbook: "LimpetSecondServer",
		Do: "Stop one of them, and have your platform run a single instance. Give another game its own prefix in --redis."})
)
