// Package game holds examples of the manual, which shows these files whole. After a change, run
// "go test ./internal -run Examples -update".
package game
