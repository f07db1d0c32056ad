// Package faults interrupts the real runbooks and host scripts at each of their operations, on hosts of package sandbox.
// The unit tests take a fixed sample of the operations, and the soak tests take all of them.
package faults
