// This example is a module of its own, so that games do not inherit its library. The test of the directory above runs it
// in a workspace with Limpet.
module example.com/moderation

go 1.27

require github.com/TwiN/go-away v1.8.1
