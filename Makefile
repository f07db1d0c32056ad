# clusterctl: "make help" explains the targets.
SHELL       := /bin/bash
.SHELLFLAGS := -eu -o pipefail -c
.DEFAULT_GOAL := help

KUBERNETES ?= v1.37.3
FORMER     ?= v1.36.8
SPEC       ?= examples/local.yaml
CLI        := bin/clusterctl
# The release tag, or else a version that sorts by commit time.
VERSION    ?= $(shell git describe --tags --exact-match --match 'v*' 2>/dev/null || TZ=UTC git log -1 --date=format-local:%Y%m%d%H%M%S --format=v0.0.0-%cd.g%h 2>/dev/null || echo v0.0.0-unknown)
BUILD_FLAGS = -tags recipes -ldflags '-s -w -X clusterctl/components/release.toolVersion=$(VERSION)'
# A make of its own in a bare environment still needs a place for Go's cache.
export HOME ?= /root
# Tests run ip, nft and sysctl, which are not on the PATH of an ordinary Debian user.
export PATH := $(PATH):/usr/sbin:/sbin
# The pinned Go toolchain, unless GOTOOLCHAIN names a version. Go's container images set it to "local", which names none.
override GOTOOLCHAIN := $(or $(filter go%,$(GOTOOLCHAIN)),$(shell cat $(dir $(firstword $(MAKEFILE_LIST)))components/release/go-toolchain))
export GOTOOLCHAIN
# Every compilation is of one kind, which is that of the bundles, so each package is compiled once. Programs are stripped,
# so nobody needs to write what debuggers read: a ninth of the time.
export CGO_ENABLED := 0
# In a checkout of somebody else git answers nobody, root neither, and Go would not build without its answer.
export GOFLAGS := -trimpath -gcflags=all=-dwarf=false$(shell git rev-parse 2>/dev/null || echo " -buildvcs=false")

# What a bare Debian machine lacks: a C compiler and libseccomp for runc, debootstrap for local
# hosts, a real sshd, sudo and csh for the tests of the transport, an HSM in software for those of authorities.
PACKAGES := ca-certificates csh curl debootstrap gcc git iproute2 ipset iptables libc6-dev libseccomp-dev nftables opensc openssh-client openssh-server pkg-config procps qemu-user softhsm2 sudo
# Tests check cloud requests against botocore's API models and cloud-init, which needs these libraries.
PACKAGES += $(addprefix python3-,botocore configobj jinja2 jsonpatch jsonschema netifaces requests serial yaml)

# With an empty cache Go compiles for minutes: of the packages that it names, every 500th is told of.
COUNTED := awk 'NF == 1 && /^[^:]+$$/ { if (++n % 500 == 0) print n " packages compiled"; fflush(); next } { print } { fflush() }'

.PHONY: help
help: ## Show this text
	@awk -F':.*## ' '/^[a-z0-9-]+:.*## / {printf "  make %-13s %s\n", $$1, $$2}' $(MAKEFILE_LIST)

# Thousands of compilers are started, and with small pages a third of the time goes into giving each its memory. Debian's
# kernel gives large ones to every program, others do when they are asked.
HUGE_PAGES := /sys/kernel/mm/transparent_hugepage/enabled
# Prefix of a command that compiles: huge pages are on until the command ends, if this user may change the setting.
WITH_HUGE_PAGES := if [ -w $(HUGE_PAGES) ] && grep -q '\[madvise\]' $(HUGE_PAGES); then \
	trap 'echo madvise >$(HUGE_PAGES)' EXIT; echo always >$(HUGE_PAGES); fi;

# Installs those of the given Debian packages that are missing. Root is needed only then.
INSTALL = missing=""; for p in $(1); do dpkg-query -W -f='$${Status}' $$p 2>/dev/null | grep -q 'ok installed' || missing="$$missing $$p"; done; \
	if [ -n "$$missing" ]; then \
	  [ "$$(id -u)" = 0 ] || { echo "packages are missing; run: sudo apt-get install$$missing" >&2; exit 1; }; \
	  echo "installing:$$missing"; \
	  apt-get update -qq; DEBIAN_FRONTEND=noninteractive apt-get install -y -qq --no-install-recommends $$missing >/dev/null; \
	fi

.PHONY: deps
deps: ## Install the OS packages for builds and local clusters (Debian, Ubuntu)
	@$(call INSTALL,$(PACKAGES))

.PHONY: toolchain
toolchain:
	@command -v go >/dev/null || { echo "Go is not installed: put Go 1.21 or newer on PATH (https://go.dev/dl)" >&2; exit 1; }
	@go version >/dev/null || { echo "$(GOTOOLCHAIN) is not available; to use the installed Go, set GOTOOLCHAIN=$$(GOTOOLCHAIN=local go env GOVERSION)" >&2; exit 1; }

.PHONY: recipes
recipes: $(if $(filter install dist,$(MAKECMDGOALS)),,deps) toolchain
	@go run ./cmd/packaging/recipes

.PHONY: build
build: recipes ## Build bin/clusterctl
	@mkdir -p bin
	@$(WITH_HUGE_PAGES) go build -v $(BUILD_FLAGS) -o $(CLI) ./cmd/clusterctl 2>&1 | $(COUNTED)

.PHONY: base-bundle
base-bundle: build ## Build the bundle that "make up" and "make test" use
	@$(WITH_HUGE_PAGES) $(CLI) bundle build --kubernetes $(KUBERNETES)

.PHONY: former-bundle
former-bundle: build ## Build the bundle of the previous minor version, which upgrades and adoptions start from
	@$(WITH_HUGE_PAGES) $(CLI) bundle build --kubernetes $(FORMER)

# Tests name these targets in //suite:make directives: an optional part of either bundle, and a Debian package.
with-%: build
	@$(WITH_HUGE_PAGES) $(CLI) bundle build --kubernetes $(KUBERNETES) --with $*
former-with-%: build
	@$(WITH_HUGE_PAGES) $(CLI) bundle build --kubernetes $(FORMER) --with $*
package-%:
	@$(call INSTALL,$*)

.PHONY: arm64-compiler
arm64-compiler:
	@dpkg --print-foreign-architectures | grep -qx arm64 || dpkg --add-architecture arm64
	@$(call INSTALL,gcc-aarch64-linux-gnu libc6-dev-arm64-cross libseccomp-dev:arm64)

.PHONY: bundle
bundle: with-storage,ingress,autoscaler,aws,conformance former-with-storage,autoscaler ## Build both bundles with the optional parts that tests use

.PHONY: pulumi
pulumi: build ## Build the Pulumi CLI for the cloud providers
	@$(WITH_HUGE_PAGES) $(CLI) bundle pulumi

.PHONY: check-machine
check-machine: ## If SPEC uses the local provider, check that this machine can run it
	@if grep -qE '^[^#]*\blocal:( |$$)' $(SPEC); then provision/local/check-machine.sh; fi

include $(wildcard e2e/*/targets.mk)

.PHONY: up
up: check-machine build ## Create the cluster in SPEC and list its nodes and pods; BUNDLE and BUNDLE_KEY select a prebuilt bundle and its public key
	@$(WITH_HUGE_PAGES) $(if $(BUNDLE),$(CLI) bundle $(if $(filter oci://%,$(BUNDLE)),pull,import) $(BUNDLE) $(if $(BUNDLE_KEY),--key $(BUNDLE_KEY)),$(CLI) bundle build --kubernetes $(KUBERNETES))
	$(CLI) up $(SPEC) --yes
	@$(CLI) kubectl $(SPEC) -- get nodes -o wide
	@$(CLI) kubectl $(SPEC) -- get pods --all-namespaces -o wide

.PHONY: down
down: build ## Remove SPEC's cluster and its hosts
	$(CLI) down $(SPEC) --yes

.PHONY: check
check: vet lint unit ## Check formatting, vet, lint and run the unit tests

.PHONY: test
test: check e2e ## Run "make check" and the end-to-end tests (as root)

.PHONY: vet
vet: deps toolchain ## Check formatting and run go vet
	@unformatted="$$("$$(go env GOROOT)/bin/gofmt" -l $$(git ls-files '*.go'))"; [ -z "$$unformatted" ] || { echo "gofmt would change:" $$unformatted >&2; exit 1; }
	@$(WITH_HUGE_PAGES) go vet -tags e2e,long,soak,realclouds,conformance ./...
	@go vet -tags soak ./... # CI does not run these tests, which must compile without the other tags

# Tests that create network namespaces run in a user namespace unless make runs as root.
AS_NAMESPACE_ROOT = $(if $(filter 0,$(shell id -u)),,-exec 'unshare --map-root-user')

.PHONY: lint
lint: deps ## Run shellcheck and golangci-lint on all files that .ci/*-exempt do not list
	@$(call INSTALL,shellcheck)
	.ci/shellcheck
	.ci/lint

# The vet target covers the main module. Vetting it again in go test would analyze every dependency a second time.
.PHONY: unit
unit: deps host-programs ## Run the unit tests
	@$(WITH_HUGE_PAGES) go test -vet=off -timeout 20m ./...

# The nested modules that have tests. "go test ./..." does not enter them.
TESTED_MODULES = $(foreach module,$(dir $(wildcard components/*/build/*/go.mod)),$(if $(shell find $(module) -name '*_test.go'),$(module)))

.PHONY: host-programs
host-programs: deps ## Run the unit tests of the programs that run on hosts
	$(foreach module,$(TESTED_MODULES),go test -C $(module) $(if $(findstring /policies/,$(module)),$(AS_NAMESPACE_ROOT)) ./... &&) true

.PHONY: quick
quick: toolchain ## Test the planner, engine, spec and PKI; needs only Go
	go test -vet=off ./phases ./phases/cluster ./phases/engine ./phases/plan ./pki ./provision/spec

# The race detector needs cgo and compiles every dependency again, so no package here may import the Pulumi SDKs.
# TestRaceDetectorOnPackages in soak adds the packages that take a minute or more.
RACE_PACKAGES := $(addprefix ./phases/,disruption drain engine etcdapi gate health lock reboot survey) ./provision/fanout ./provision/host

.PHONY: race
race: deps toolchain ## Test the concurrent packages with the race detector
	@$(WITH_HUGE_PAGES) CGO_ENABLED=1 go test -race -vet=off $(RACE_PACKAGES) $(SLOW_PACKAGES)
	CGO_ENABLED=1 go test -C components/balancer/build/1 -race -vet=off ./...

.PHONY: race-cli
race-cli: recipes ## Build bin/clusterctl-race with the race detector
	@$(WITH_HUGE_PAGES) CGO_ENABLED=1 go build -race $(BUILD_FLAGS) -o $(CLI)-race ./cmd/clusterctl

# Runs the tests of a build tag, without the unit tests of their packages. RUN selects tests, like go test -run.
TAGGED = go run ./e2e/suite -run '$(value RUN)' $(1) -vet=off -count=1 -v -timeout $(2)

.PHONY: e2e
e2e: base-bundle ## Run the end-to-end tests of the main paths; RUN=TEST/SCENARIO selects one
	@$(call TAGGED,e2e,80m)

.PHONY: long
long: base-bundle former-bundle ## Run the long tests: the life of an HA cluster, an adoption, reboots and the latest release
	@$(call TAGGED,long,80m) -parallel 2

COMMIT ?= HEAD

.PHONY: soak
soak: deps toolchain ## Run the test pool on COMMIT and commit the results; BUDGET=60m and RUN limit the run
	@$(call TAGGED,-commit '$(COMMIT)' $(if $(BUDGET),-budget $(BUDGET)) soak,12h)

.PHONY: soak-status
soak-status: toolchain ## Show the last result of each test of the pool, and its age
	@go run ./e2e/suite -run '$(value RUN)' -status soak

.PHONY: real-vm
real-vm: base-bundle ## Test up, a reboot, a power cut and down on an emulated VM; PROFILE=ubuntu, selinux, kubeadm or arm64 (as root; not part of CI)
	@$(call INSTALL,e2fsprogs mmdebstrap qemu-system-x86)
ifeq ($(PROFILE),arm64)
	@$(MAKE) --no-print-directory arm64-compiler
	@$(call INSTALL,arch-test device-tree-compiler qemu-system-arm qemu-user-static)
endif
	@KUBERNETES=$(KUBERNETES) FORMER=$(FORMER) PROFILE=$(PROFILE) go run ./e2e/offline/isolate e2e/realvm/run.sh

.PHONY: bench
bench: base-bundle former-bundle $(if $(ONLY),$(if $(findstring autoscaling,$(ONLY))$(findstring postgres,$(ONLY)),bundle) $(if $(findstring cloud,$(ONLY)),pulumi),bundle pulumi) ## Run the benchmarks; ONLY=NAME,NAME selects some
	@$(call INSTALL,mmdebstrap strace)
	go run ./e2e/bench -only '$(ONLY)'

.PHONY: conformance
conformance: deps toolchain ## Run the full Kubernetes conformance suite on five hosts; the report is in bin/conformance
	@$(call TAGGED,conformance,4h)

# This module and the nested ones, which the programs on hosts are built from.
MODULES ?= $(dir $(shell git ls-files '*go.mod'))

.PHONY: vuln
vuln: deps ## Scan all modules for known vulnerabilities; GOVULNDB overrides the database URL
	@failed=; for module in $(MODULES); do echo "$$module"; \
	  go run golang.org/x/vuln/cmd/govulncheck@v1.11.0 -scan package $${GOVULNDB:+-db "$$GOVULNDB"} -C "$$module" ./... || failed=1; done; [ -z "$$failed" ]

.PHONY: versions
versions: ## Update every component to its newest patch release
	go run ./components/release/versions
	go test ./components -update

.PHONY: schema
schema: ## Regenerate the JSON Schema of the spec
	go generate ./provision/spec

.PHONY: docs
docs: schema ## Regenerate the schema and the reference pages
	go test ./cmd/internal/cli -run TestReferenceIsCurrent -update

PREFIX     ?= /usr/local
PLATFORMS  ?= linux-amd64 linux-arm64 darwin-amd64 darwin-arm64
MAINTAINER ?= clusterctl maintainers
NATIVE     := $(shell go env GOHOSTOS GOHOSTARCH 2>/dev/null | paste -sd- -)
NFPM       := go run github.com/goreleaser/nfpm/v2/cmd/nfpm@v2.48.0
STAGE      := bin/stage

# stage-OS-ARCH assembles one platform's files in the layout of a prefix.
stage-%: recipes
	@rm -rf $(STAGE)/$*
	@umask 022; GOOS=$(word 1,$(subst -, ,$*)) GOARCH=$(word 2,$(subst -, ,$*)) \
	  go build -v $(BUILD_FLAGS) -o $(STAGE)/$*/bin/clusterctl ./cmd/clusterctl 2>&1 | $(COUNTED)
	@umask 022; go run $(BUILD_FLAGS) ./cmd/packaging/assets $(STAGE)/$*
	@gzip -9n $(STAGE)/$*/share/man/man1/*.1
	@umask 022; { ls examples/*.yaml; find docs examples/gitops -name .clusterctl -prune -o -type f -print; } | while read -r file; do \
	  mode=644; [ ! -x "$$file" ] || mode=755; to="$(STAGE)/$*/share/doc/clusterctl/$$file"; \
	  mkdir -p "$${to%/*}"; install -m $$mode "$$file" "$$to"; \
	done

.PHONY: install
install: stage-$(NATIVE) ## Install the binary, man pages and completions below DESTDIR and PREFIX
	@umask 022; for file in $$(cd $(STAGE)/$(NATIVE) && find bin share -type f); do \
	  mode=644; [ ! -x $(STAGE)/$(NATIVE)/$$file ] || mode=755; \
	  mkdir -p "$(DESTDIR)$(PREFIX)/$${file%/*}"; install -m $$mode $(STAGE)/$(NATIVE)/$$file "$(DESTDIR)$(PREFIX)/$$file"; \
	done
	@echo "installed clusterctl $(VERSION) as $(DESTDIR)$(PREFIX)/bin/clusterctl"

.PHONY: dist
dist: $(addprefix stage-,$(PLATFORMS)) ## Write archives, .deb and .rpm packages and checksums for PLATFORMS to dist/
	@rm -rf dist; mkdir dist
	@for platform in $(PLATFORMS); do \
	  tar -czf dist/clusterctl-$(VERSION)-$$platform.tar.gz --sort=name --owner=0 --group=0 -C $(STAGE)/$$platform bin share; \
	  [ $${platform%-*} = linux ] || continue; \
	  for packager in deb rpm; do \
	    (cd $(STAGE)/$$platform; ARCH=$${platform#*-} VERSION=$(VERSION) MAINTAINER='$(MAINTAINER)' \
	      $(NFPM) package --config "$(CURDIR)/cmd/packaging/nfpm.yaml" --packager $$packager --target "$(CURDIR)/dist"); \
	  done; \
	done
	@cd dist; sha256sum clusterctl* | tee SHA256SUMS
