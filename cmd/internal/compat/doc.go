// Package compat tests the compatibility promises in docs/reference/compatibility.md. It needs no cluster.
//
// testdata/interface.txt lists the interface of the latest release. CHANGELOG.md must name whatever is removed from it.
//
// Each directory in testdata/releases was written by the code of the commit that it is named after, and must never be
// edited. It holds a spec, the state of one cluster in each form, backup metadata and a bundle
// manifest. Since cluster format 2, it also holds reboot progress, a Helm revision and encrypted off-site backups.
// Since format 3, it also holds run history, an unfinished replacement, state migrations, rollout records, a host with
// the originals of its settings, and a second cluster with an open adoption (format 4).
// Since format 6, it also holds a bundle with chosen versions, a finalized adoption and a host with a
// change on trial, but no Helm revision.
// Release 203ce93a has its identity and keys in each form, and the records of removed and autoscaled hosts. Its
// other files are those of 44ac0d1c.
// Release acf68c86 has its example specs, its identity in each form, and in live what its binary stored for a local cluster.
// Its other files are those of 203ce93a.
// The keys belong to no existing cluster. The snapshots and most artifact digests are placeholders.
package compat
