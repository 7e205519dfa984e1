// Package game holds examples of the manual, which shows or links these files. After a change, run
// "go test ./internal -run Examples -update".
package game
