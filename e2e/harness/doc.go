// Package harness creates clusters for the end-to-end tests, runs the clusterctl binary against them and injects faults.
// It holds what more than one test file needs. The scenarios are in the parent directory, and relative paths start there.
package harness
