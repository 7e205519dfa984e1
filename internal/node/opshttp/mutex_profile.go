package opshttp

import (
	"net/http"
	"net/http/pprof"
	"runtime"
	"sync"
)

// samplingMutexes is held by the request that has changed the runtime's sampling rate.
var samplingMutexes sync.Mutex

// mutexProfile serves the mutex profile. Sampling slows down contended locks, so it is on only for the seconds that a
// request asks for.
func mutexProfile(w http.ResponseWriter, r *http.Request) {
	if !samplingMutexes.TryLock() {
		http.Error(w, "another mutex profile is being taken", http.StatusConflict)
		return
	}
	defer samplingMutexes.Unlock()
	before := runtime.SetMutexProfileFraction(1)
	defer runtime.SetMutexProfileFraction(before)
	pprof.Handler("mutex").ServeHTTP(w, r)
}
