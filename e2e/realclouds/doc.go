// Package realclouds tests clusterctl with the Pulumi engine and the Terraform providers, cloud controllers and CSI
// drivers for AWS and Google, against simulators on loopback. "make real-clouds" installs the tools and runs the
// tests in a network namespace without a route to the outside.
package realclouds
