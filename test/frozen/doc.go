// Package frozen tests that what any release has stored opens whole. README.md describes the data.
package frozen
