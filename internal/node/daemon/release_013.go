package daemon

import "github.com/rs/zerolog"

// unlessRunning handles the error of a setting with which a node of 0.13.0 may be running. On a fresh start it returns err. A
// running node that performs a handover or starts an isolated kind only logs a warning.
func unlessRunning(err error, running bool, log zerolog.Logger) error {
	if err != nil && running {
		log.Warn().Err(err).Msg("this setting will be rejected at the next start")
		return nil
	}
	return err
}
