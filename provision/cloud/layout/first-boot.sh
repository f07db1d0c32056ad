# Runs the steps in $dir, and writes the exit code to $dir/status.
cat >"$dir/run" <<'END'
#!/bin/sh
dir=$(cd "$(dirname "$0")" && pwd)
(
	set -e
	umask 022
	[ ! -s "$dir/disks" ] || "$dir/disks"
	if [ -s "$dir/packages" ] && command -v apt-get; then
		# Images update their package lists at boot, and apt-get does not wait for that lock.
		for try in 1 2 3 4 5 6; do apt-get update && break; sleep 10; done
		DEBIAN_FRONTEND=noninteractive xargs apt-get -o DPkg::Lock::Timeout=300 install -y <"$dir/packages"
	elif [ -s "$dir/packages" ]; then
		xargs dnf install -y <"$dir/packages"
	fi
	[ ! -s "$dir/script" ] || "$dir/script"
	[ ! -s "$dir/pool" ] || "$dir/pool"
) >"$dir/log" 2>&1 </dev/null
echo $? >"$dir/status.new"
mv "$dir/status.new" "$dir/status"
END
chmod 0700 "$dir"/*
"$dir/run"
