TOOLS_DIR = $${CLUSTERCTL_CACHE:-$${XDG_CACHE_HOME:-$$HOME/.cache}/clusterctl}/

# Unpacks a Debian package in the cache. Installed, it would start a service or configure this machine at its next boot.
.PHONY: cloud-init
unit: cloud-init
cloud-init: unpacked-cloud-init
unpacked-%: test-deps
	@dir="$(TOOLS_DIR)$*"; [ -d "$$dir" ] || { \
	  rm -rf "$$dir.new"; mkdir -p "$$dir.new"; \
	  (cd "$$dir.new"; apt-get download -qq $* || { apt-get update -qq; apt-get download -qq $*; }; dpkg-deb -x $*_*.deb .); \
	  mv "$$dir.new" "$$dir"; }
