// This example is a module of its own, so that games do not inherit its library. The test of the directory above runs it
// in a workspace with Limpet.
module example.com/analysis

go 1.27

require github.com/corentings/chess/v2 v2.3.2
