package pressure

// filesAllowed returns 0: Windows has no practical limit.
func filesAllowed() int64 { return 0 }
