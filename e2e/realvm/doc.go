// Package realvm tests the first boot of cloud machines under QEMU: "make real-vm PROFILE=clouds".
// The scripts run.sh and vm.sh in this directory test a whole cluster on a VM.
package realvm
