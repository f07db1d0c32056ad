# With BUNDLE_REPOSITORY (oci://REGISTRY/NAME) and BUNDLE_KEY (a PEM public key), the binary pulls signed bundles by default.
ifneq ($(BUNDLE_REPOSITORY),)
RELEASE_KEY := $(shell openssl pkey -pubin -in '$(BUNDLE_KEY)' -outform DER </dev/null | base64 | tr -d '\n')
$(if $(RELEASE_KEY),,$(error BUNDLE_KEY must be a file with a PEM public key))
RELEASE_STAMPS := $(addprefix -X clusterctl/components/release.,bundleRepository=$(BUNDLE_REPOSITORY) bundleKey=$(RELEASE_KEY))
BUILD_FLAGS := $(subst -ldflags ',-ldflags '$(RELEASE_STAMPS) ,$(BUILD_FLAGS))
endif

.PHONY: release-time
release-time: test-deps base-bundle ## Time a first cluster from a package, on hosts without compilers
	@openssl genpkey -algorithm EC -pkeyopt ec_paramgen_curve:P-256 -out bin/release-time.key
	@openssl pkey -in bin/release-time.key -pubout -out bin/release-time.pub
	@$(MAKE) dist PLATFORMS=$(NATIVE) BUNDLE_REPOSITORY=oci://127.0.0.1:5079/bundle BUNDLE_KEY=bin/release-time.pub
	@go run ./e2e/release "$${CLUSTERCTL_CACHE:-$${XDG_CACHE_HOME:-$$HOME/.cache}/clusterctl}" $(KUBERNETES) bin/release-time.key dist/*.deb
