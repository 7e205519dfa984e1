//go:build gc && !go1.28

package mirror

// mapLayoutTested reports whether visitAll and followMap have been tested with this version of Go, on whose layout of maps they rely.
// To admit a version, raise the build constraint here and in layout_untested.go, and run the package's tests with it,
// also with each GOEXPERIMENT that concerns maps.
const mapLayoutTested = true
