//go:build !goexperiment.mapsplitgroup

package mirror

const splitGroups = false
