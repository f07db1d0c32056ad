// Package compat tests the compatibility promises in docs/reference/compatibility.md. It needs no cluster.
//
// testdata/interface.txt lists the interface of the latest release. CHANGELOG.md must name whatever is removed from it.
//
// Each directory in testdata/releases was written by the code of the commit that it is named after, and must never be
// edited. It holds samples of what that release stored, such as a spec, the state, backup metadata and a bundle manifest.
// A directory may omit the files that did not change since the release before it.
// The keys belong to no existing cluster. The snapshots and most artifact digests are placeholders.
package compat
