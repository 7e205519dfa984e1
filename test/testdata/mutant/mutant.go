// Package mutant has one sound test and several unsound ones, for test/mutate-check.
package mutant

const patched = false
