// Package version holds Limpet's release number and the program's build version.
//
// To release:
//
//  1. Replace "unreleased" with the date in CHANGELOG.md, and commit.
//  2. Run make test-all and, as root, make release-check, make install-check and make test-kubernetes.
//  3. Tag the commit with "v" and the number.
//  4. Push the tag. The workflow in .github/workflows/release.yaml then builds the release, and publishes it.
//
// The first commit after a release raises the number, here, in Current and in the places that this package's test checks. It
// adds the release to test/releases.txt, freezes its data with test/frozen/freeze, and deletes the files named release_0NN.go.
package version

// Limpet is the release number of these sources: the current or next tag, without its "v". It differs from a program's
// build version, which hosts exchange; see [Program].
const Limpet = "0.15.0"
