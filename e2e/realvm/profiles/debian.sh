# shellcheck shell=bash disable=SC2034 # vm.sh and run.sh read the variables.
# The default profile. The other profiles override its variables and functions.

suite=bookworm arch=amd64 more_packages='' kernel_args=''
storage=none first_version=${KUBERNETES:-}
# The steps after the boot. A profile's own steps usually run between first_steps and last_steps.
first_steps=(up workload plan) last_steps=(reboot power_cut two_kernels down pre_stop)
steps=("${first_steps[@]}" "${last_steps[@]}")

# select_machine FACTOR sets QEMU's command and the kernel's arguments for a clock that runs slow by that factor.
select_machine() {
  machine=(qemu-system-x86_64 -machine q35 -cpu qemu64)
  boot_args="console=ttyS0 no_timer_check tsc=reliable tsc_early_khz=$(awk -v slow="$1" '/^bogomips/ { printf "%d", $3 * 500 * slow; exit }' /proc/cpuinfo)"
}

# before_bootstrap prepares this machine for installing the tree's packages.
before_bootstrap() { :; }

# customize changes the tree once, after its packages are installed.
customize() { :; }

# finish changes the tree before each new disk.
finish() { :; }

# prepare builds what the profile needs beyond the base bundle.
prepare() { :; }

# check_boot verifies that the VM is what the profile describes.
check_boot() { :; }

# check_pod verifies that the pod "web" is confined.
check_pod() { expect 'cri-containerd.apparmor.d (enforce)' in_pod read /proc/self/attr/current; }

# profile_state prints more of what down must restore.
profile_state() { :; }
