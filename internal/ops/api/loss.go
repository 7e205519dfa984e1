package api

// LossAccepted is the result of accepting the loss of the store's data.
type LossAccepted struct {
	Accepted bool `json:"accepted"` // false if there was no loss, or it had been accepted before
}
