TOOLS_DIR = $${CLUSTERCTL_CACHE:-$${XDG_CACHE_HOME:-$$HOME/.cache}/clusterctl}/

# Unpacked, not installed: the package would configure this machine at its next boot.
.PHONY: cloud-init
unit: cloud-init
cloud-init: test-deps
	@dir="$(TOOLS_DIR)cloud-init"; [ -d "$$dir" ] || { \
	  rm -rf "$$dir.new"; mkdir -p "$$dir.new"; \
	  (cd "$$dir.new"; apt-get download -qq cloud-init || { apt-get update -qq; apt-get download -qq cloud-init; }; dpkg-deb -x cloud-init_*.deb .); \
	  mv "$$dir.new" "$$dir"; }
