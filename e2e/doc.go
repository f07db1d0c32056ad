// Package e2e tests the clusterctl binary on local hosts. Each file holds the scenarios of one feature. Its build tag is
// e2e, long or soak, like the make target that runs it. CONTRIBUTING.md explains how to add and run a scenario.
//
// The tests need root, the binary and a bundle of the version that the examples use. CLUSTERCTL_BIN overrides the path of
// the binary, and CLUSTERCTL_CACHE the directory of bundles and base trees.
package e2e
