//go:build goexperiment.mapsplitgroup

package mirror

// splitGroups reports whether a group has all its keys before all its values, rather than each key beside its value.
const splitGroups = true
