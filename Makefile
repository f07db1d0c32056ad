# clusterctl: "make help" explains the targets.
SHELL       := /bin/bash
.SHELLFLAGS := -eu -o pipefail -c
.DEFAULT_GOAL := help
# Prerequisites run in their order, so that checks come before builds. Go uses all cores by itself.
.NOTPARALLEL:

KUBERNETES ?= v1.38.0
FORMER     ?= v1.37.4
OLDER      ?= v1.36.8
SPEC       ?= examples/local.yaml
CLI        := bin/clusterctl
# The release tag, or else a version that sorts by commit time.
VERSION    ?= $(shell git describe --tags --exact-match --match 'v*' 2>/dev/null || TZ=UTC git log -1 --date=format-local:%Y%m%d%H%M%S --format=v0.0.0-%cd.g%h 2>/dev/null || echo v0.0.0-unknown)
BUILD_FLAGS = -tags recipes -ldflags '-s -w -X clusterctl/components/release.toolVersion=$(VERSION)'
# A make of its own in a bare environment still needs a place for Go's cache.
export HOME ?= /root
# Tests run ip, nft and sysctl, which are not on the PATH of an ordinary Debian user.
export PATH := $(PATH):/usr/sbin:/sbin
# The installed Go, unless GOTOOLCHAIN names a version. If the installed Go is older than OLDEST_GO, it downloads that version.
OLDEST_GO := $(shell cat $(dir $(firstword $(MAKEFILE_LIST)))components/release/go-toolchain)
DEFAULT_GO := $(shell { echo $(OLDEST_GO); GOTOOLCHAIN=local go env GOVERSION; } 2>/dev/null | sort -V -C && echo local || echo $(OLDEST_GO))
override GOTOOLCHAIN := $(or $(filter go%,$(GOTOOLCHAIN)),$(DEFAULT_GO))
export GOTOOLCHAIN
# Every compilation is of one kind, which is that of the bundles, so each package is compiled once. Programs are stripped,
# so nobody needs to write what debuggers read: a ninth of the time.
export CGO_ENABLED := 0
# In a checkout of somebody else git answers nobody, root neither, and Go would not build without its answer.
export GOFLAGS := -trimpath -gcflags=all=-dwarf=false$(shell git rev-parse 2>/dev/null || echo " -buildvcs=false")

# Tests skip if a tool is missing, unless this variable is set.
export CLUSTERCTL_TEST_TOOLS := required

# A bundle needs a C compiler and libseccomp for runc, and copies the packet filter tools. Local hosts need debootstrap.
PACKAGES := ca-certificates debootstrap gcc ipset iptables libc6-dev libseccomp-dev nftables openssh-client pkg-config
TEST_PACKAGES := csh curl git iproute2 opensc openssl procps qemu-user softhsm2
# Tests check cloud requests against botocore's API models and cloud-init, which needs these libraries.
TEST_PACKAGES += $(addprefix python3-,botocore configobj jinja2 jsonpatch jsonschema netifaces requests serial yaml)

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

CHECK_MACHINE := GOALS='$(MAKECMDGOALS)' provision/local/check-machine.sh
MEMORY_MIB = $(or $(shell $(CHECK_MACHINE) memory),4096)
# Compilers and linkers collect less garbage, as long as each uses less than a third of the memory. components/bundle does the same.
WITH_LARGE_HEAP = GOGC=$${GOGC:-1000} GOMEMLIMIT=$${GOMEMLIMIT:-$$(($(MEMORY_MIB) / 3))MiB}
# With enough memory, a second build uses the cores that are idle while the first one downloads, links or packs.
BUILD_BUNDLE = $(CLI) bundle build --parallel $$(($(MEMORY_MIB) < 7000 ? 1 : 2))
# The tests themselves run with Go's default settings.
GO_TEST = $(WITH_LARGE_HEAP) go test -vet=off -timeout 20m
DEFAULT_HEAP := env -u GOGC -u GOMEMLIMIT
# A simulation allocates a lot but keeps little.
SIMULATION_HEAP := env GOGC=400

INSTALLED = dpkg-query -W -f='$${Status}' $(1) 2>/dev/null | grep -q 'ok installed'
# Installs those of the given Debian packages that are missing. Root is needed only then.
INSTALL = command -v dpkg-query >/dev/null || { echo "this target requires Debian or Ubuntu; \"make build\", \"make install\" and \"make quick\" work on other systems" >&2; exit 1; }; \
	missing=""; for p in $(1); do $(call INSTALLED,$$p) || missing="$$missing $$p"; done; \
	if [ -n "$$missing" ]; then \
	  [ "$$(id -u)" = 0 ] || { echo "packages are missing:$$missing; run: sudo env \"PATH=\$$PATH\" make $@" >&2; exit 1; }; \
	  echo "installing:$$missing"; \
	  apt-get update -qq; DEBIAN_FRONTEND=noninteractive apt-get install -y -qq --no-install-recommends $$missing >/dev/null; \
	fi

.PHONY: deps
deps: ## Install the OS packages for bundles and local clusters (Debian, Ubuntu)
	@$(call INSTALL,$(PACKAGES))

.PHONY: test-deps
test-deps: ## Install those packages, and the tools that tests use
	@$(call INSTALL,$(PACKAGES) $(TEST_PACKAGES))

# Debian's service, socket and init script do not start sshd while this file exists. Purging the package deletes it.
SSHD_OFF := /etc/ssh/sshd_not_to_be_run

# The tests of the SSH transport start sshd on a loopback port.
.PHONY: ssh-test-deps
ssh-test-deps: test-deps
	@if [ "$$(id -u)" = 0 ] && ! $(call INSTALLED,openssh-server) && ! command -v sshd >/dev/null; then \
	  echo "The tests of clusterctl installed sshd without its service. To allow the service, delete $(SSHD_OFF)." | tee $(SSHD_OFF); fi
	@$(call INSTALL,openssh-server sudo)

.PHONY: toolchain
toolchain:
	@command -v go >/dev/null || { echo "Go is not installed: put Go 1.27 or later on PATH (https://go.dev/dl)" >&2; exit 1; }
	@go version >/dev/null || { echo "$(GOTOOLCHAIN) is not available: install Go $(OLDEST_GO:go%=%) or later (https://go.dev/dl)" >&2; exit 1; }

.PHONY: recipes
recipes: toolchain
	@$(CHECK_MACHINE) cli
	@$(WITH_HUGE_PAGES) $(WITH_LARGE_HEAP) go run ./cmd/packaging/recipes

.PHONY: build
build: recipes ## Build bin/clusterctl
	@mkdir -p bin
	@$(WITH_HUGE_PAGES) $(WITH_LARGE_HEAP) go build -v $(BUILD_FLAGS) -o $(CLI) ./cmd/clusterctl 2>&1 | $(COUNTED)

.PHONY: base-bundle
base-bundle: deps build ## Build the bundle that "make up" and "make test" use
	@$(WITH_HUGE_PAGES) $(BUILD_BUNDLE) --kubernetes $(KUBERNETES)

.PHONY: former-bundle
former-bundle: deps build ## Build the bundle of the previous minor version, which upgrades and adoptions start from
	@$(WITH_HUGE_PAGES) $(BUILD_BUNDLE) --kubernetes $(FORMER)

.PHONY: older-bundle
older-bundle: deps build
	@$(WITH_HUGE_PAGES) $(BUILD_BUNDLE) --kubernetes $(OLDER)

# Tests name these targets in //suite:make directives: an optional part of either bundle, and a Debian package.
with-%: deps build
	@$(WITH_HUGE_PAGES) $(BUILD_BUNDLE) --kubernetes $(KUBERNETES) --with $*
former-with-%: deps build
	@$(WITH_HUGE_PAGES) $(BUILD_BUNDLE) --kubernetes $(FORMER) --with $*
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
check-machine: ## Check that this machine can build and run the cluster in SPEC
	@$(CHECK_MACHINE) $(if $(BUNDLE),cli,bundle) $$(! grep -qE '^[^#]*\blocal:( |$$)' $(SPEC) || echo cluster)

.PHONY: check-test-machine
check-test-machine:
	@$(CHECK_MACHINE) tests cluster

include $(wildcard e2e/*/targets.mk)

.PHONY: up
up: check-machine deps build ## Create the cluster in SPEC and list its nodes and pods; BUNDLE and BUNDLE_KEY select a prebuilt bundle and its public key
	@$(WITH_HUGE_PAGES) $(if $(BUNDLE),$(CLI) bundle $(if $(filter oci://%,$(BUNDLE)),pull,import) $(BUNDLE) $(if $(BUNDLE_KEY),--key $(BUNDLE_KEY)),$(BUILD_BUNDLE) --kubernetes $(KUBERNETES))
	$(CLI) up $(SPEC) --yes
	@$(CLI) kubectl $(SPEC) -- get nodes -o wide
	@$(CLI) kubectl $(SPEC) -- get pods --all-namespaces -o wide

.PHONY: down
down: build ## Remove SPEC's cluster and its hosts
	$(CLI) down $(SPEC) --yes

.PHONY: check
check: vet lint unit host-programs simulations ## Check formatting, vet, lint and run all tests that need no cluster

# "make test extended" leaves TestHA to the second goal, which runs other checks beside it.
GOAL = $(filter $(1),$(MAKECMDGOALS))

.PHONY: test
test: check-test-machine test-deps quick unit $(if $(call GOAL,extended),,e2e-ha) ## Run the unit tests and the life of an HA cluster (as root)

# The cluster tests mostly wait, so the checks that need no real clock use the idle time. Their packages are installed first,
# because apt allows one installation at a time. Linux shares the CPU between sessions before it applies a process's
# niceness, so the checks get a session of their own with the lowest priority.
.PHONY: extended
extended: check-test-machine ssh-test-deps package-shellcheck unit base-bundle host-programs faults ## Run what CI runs in addition to "make test" (as root)
	@log=$$(mktemp); setsid sh -c '[ ! -w /proc/self/autogroup ] || echo 19 >/proc/self/autogroup; exec nice -n 19 "$$@"' sh \
	  $(MAKE) --no-print-directory --keep-going vet simulated lint >"$$log" 2>&1 & static=$$!; \
	trap 'kill -- -$$static 2>/dev/null || :; rm "$$log"' EXIT; \
	$(MAKE) --no-print-directory $(if $(call GOAL,test),e2e-ha) e2e-others long; \
	status=0; wait $$static || status=$$?; cat "$$log"; exit $$status

.PHONY: vet
vet: test-deps toolchain ## Check formatting and run go vet
	@unformatted="$$("$$(go env GOROOT)/bin/gofmt" -l $$(git ls-files '*.go'))"; [ -z "$$unformatted" ] || { echo "gofmt would change:" $$unformatted >&2; exit 1; }
	@$(WITH_HUGE_PAGES) $(WITH_LARGE_HEAP) go vet -tags e2e,long,soak,realclouds,conformance ./...
	@# The pool must also compile without the other tags. go vet would analyze every dependency again for another set of tags.
	@$(WITH_LARGE_HEAP) go list -export -test -tags soak $$(git grep -l '^//go:build.*soak' '*.go' ':!*/testdata/*' | xargs dirname | sort -u | sed 's|^|./|') >/dev/null

# Tests that create network namespaces run in a user namespace unless make runs as root.
AS_NAMESPACE_ROOT = $(if $(filter 0,$(shell id -u)),,unshare --map-root-user)

.PHONY: lint
lint: test-deps ## Run shellcheck and golangci-lint on all files that .ci/*-exempt do not list
	@$(call INSTALL,shellcheck)
	.ci/shellcheck
	@$(WITH_HUGE_PAGES) $(WITH_LARGE_HEAP) .ci/lint

# These packages run whole workflows on simulated hosts, for several minutes each.
SIMULATIONS := cmd/internal/simulation e2e/faults
# The nested modules that have tests. "go test ./..." does not enter them.
TESTED_MODULES = $(foreach module,$(dir $(wildcard components/*/build/*/go.mod)),$(if $(shell find $(module) -name '*_test.go'),$(module)))
# These compile large libraries that neither the CLI nor the base bundle uses.
LARGE_MODULES := components/autoscaler/% components/conformance/%
TEST_MODULES = $(foreach module,$(1),(cd $(module); $(GO_TEST) -exec '$(DEFAULT_HEAP) $(if $(findstring /policies/,$(module)),$(AS_NAMESPACE_ROOT))' ./...);)

.PHONY: unit
unit: test-deps toolchain ## Run the unit tests, except for the simulations and the large host programs
	@$(WITH_HUGE_PAGES) $(GO_TEST) -exec '$(DEFAULT_HEAP)' $$(go list ./... | grep -vx $(addprefix -e clusterctl/,$(SIMULATIONS)))
	@$(call TEST_MODULES,$(filter-out $(LARGE_MODULES),$(TESTED_MODULES)))

.PHONY: simulations simulated faults
simulations: simulated faults ## Run generated histories and injected faults on simulated hosts

# Its clock is simulated, so it may run slowly beside other tests.
simulated: test-deps toolchain
	@$(WITH_HUGE_PAGES) $(GO_TEST) -timeout 70m -exec '$(SIMULATION_HEAP)' ./cmd/internal/simulation

faults: test-deps toolchain
	@$(WITH_HUGE_PAGES) $(GO_TEST) -exec '$(DEFAULT_HEAP)' ./e2e/faults

.PHONY: host-programs
host-programs: test-deps toolchain ## Run the unit tests of all programs that run on hosts
	@$(WITH_HUGE_PAGES) $(call TEST_MODULES,$(TESTED_MODULES))

.PHONY: quick
quick: toolchain ## Test the planner, engine, spec and PKI; needs only Go
	@$(WITH_HUGE_PAGES) $(GO_TEST) -exec '$(DEFAULT_HEAP)' ./phases ./phases/model/cluster ./phases/engine ./phases/model/plan ./pki ./provision/spec

# Only the packages with a matching test are linked.
.PHONY: workflow
workflow: toolchain ## Run the unit tests and simulations whose names match RUN, such as RUN='Restor|Backup'
	@[ -n '$(value RUN)' ] || { echo "RUN is not set; for example: make workflow RUN=Restor" >&2; exit 1; }
	@files=$$(git grep --untracked -lE '^func (Test\w*)?($(value RUN))' 'cmd/*_test.go' 'phases/*_test.go') || { echo 'no test name matches $(value RUN)' >&2; exit 1; }; \
	$(WITH_HUGE_PAGES) $(GO_TEST) -exec '$(SIMULATION_HEAP)' -run '$(value RUN)' $$(dirname $$files | sort -u | sed 's|^|./|')

# The race detector needs cgo and compiles every dependency again, so no package here may import the Pulumi SDKs.
# TestRaceDetectorOnPackages in soak adds the packages that take a minute or more.
RACE_PACKAGES := $(addprefix ./phases/,engine engine/disruption engine/gate clients/drain clients/health clients/etcdapi model/survey storage/lock workflows/reboot) ./provision/fanout ./provision/host

.PHONY: race
race: test-deps toolchain ## Test the concurrent packages with the race detector
	@$(WITH_HUGE_PAGES) CGO_ENABLED=1 go test -race -vet=off $(RACE_PACKAGES) $(SLOW_PACKAGES)
	CGO_ENABLED=1 go test -C components/balancer/build/1 -race -vet=off ./...

.PHONY: race-cli
race-cli: recipes ## Build bin/clusterctl-race with the race detector
	@$(WITH_HUGE_PAGES) CGO_ENABLED=1 go build -race $(BUILD_FLAGS) -o $(CLI)-race ./cmd/clusterctl

# Unlike "go run", exec lets the SIGTERM that make passes on reach the runner.
SUITE = go build -o bin/suite ./e2e/suite; exec bin/suite
# Runs the tests of a build tag, without the unit tests of their packages. RUN selects tests, like go test -run.
TAGGED = $(SUITE) -run '$(or $(value RUN),$(3))' $(1) -vet=off -count=1 -timeout $(2)

.PHONY: e2e
e2e: check-test-machine ssh-test-deps base-bundle ## Run the end-to-end tests of the main paths; RUN=TEST/SCENARIO selects one
	@$(call TAGGED,e2e,80m)

# "make test" and "make extended" divide the tests of "make e2e" between them.
HA_TEST := ^TestHA$$
.PHONY: e2e-ha e2e-others
e2e-ha: test-deps $(if $(value RUN),ssh-test-deps) base-bundle
	@$(call TAGGED,e2e,80m,$(HA_TEST))
e2e-others: ssh-test-deps base-bundle
	@$(call TAGGED,e2e,80m) -skip '$(HA_TEST)'

.PHONY: long
long: check-test-machine ssh-test-deps base-bundle former-bundle ## Test a minor upgrade, failovers and a CA rotation on one cluster
	@$(call TAGGED,long,80m)

COMMIT ?= HEAD

.PHONY: soak
soak: $(if $(and $(value RUN),$(filter HEAD,$(COMMIT))),soak-match) ssh-test-deps toolchain ## Run the test pool on COMMIT; the results join your next commit. BUDGET=60m and RUN limit the run
	@$(call TAGGED,-commit '$(COMMIT)' $(if $(BUDGET),-budget $(BUDGET)) soak,12h)

# Fails for a mistyped RUN before any package is installed.
.PHONY: soak-match
soak-match: toolchain
	@go run ./e2e/suite -list -run '$(value RUN)' soak >/dev/null

.PHONY: soak-status
soak-status: toolchain ## Show the last result of each test of the pool, and its age
	@$(SUITE) -run '$(value RUN)' -status soak

.PHONY: soak-commit
soak-commit: toolchain ## Commit the results of the pool that have not joined a commit
	@$(SUITE) -save soak

.PHONY: vm-deps
vm-deps:
	@$(call INSTALL,e2fsprogs fdisk mmdebstrap qemu-system-x86 socat)

.PHONY: real-vm
real-vm: test-deps vm-deps $(if $(filter clouds,$(PROFILE)),pulumi,base-bundle) ## Test up, a reboot, a power cut and down on an emulated VM; PROFILE=ubuntu, selinux, kubeadm or arm64; PROFILE=clouds tests first boots (as root; not part of CI)
ifeq ($(PROFILE),arm64)
	@$(MAKE) --no-print-directory arm64-compiler
	@$(call INSTALL,arch-test device-tree-compiler qemu-system-arm qemu-user-static)
endif
ifeq ($(PROFILE),clouds)
	go test -vet=off -tags soak -count=1 -v -parallel 3 -timeout 60m -run '$(value RUN)' ./e2e/realvm
else
	@KUBERNETES=$(KUBERNETES) FORMER=$(FORMER) PROFILE=$(PROFILE) go run ./e2e/offline/isolate e2e/realvm/run.sh
endif

.PHONY: bench
bench: test-deps base-bundle former-bundle $(if $(ONLY),$(if $(findstring autoscaling,$(ONLY))$(findstring postgres,$(ONLY)),bundle) $(if $(findstring cloud,$(ONLY)),pulumi),bundle pulumi) ## Run the benchmarks; ONLY=NAME,NAME selects some
	@$(call INSTALL,haproxy mmdebstrap strace)
	go run ./e2e/bench -only '$(ONLY)'

.PHONY: conformance
conformance: test-deps toolchain ## Run the full Kubernetes conformance suite on five hosts; the report is in bin/conformance
	@$(call TAGGED,conformance,4h)

# This module and the nested ones, which the programs on hosts are built from.
MODULES ?= $(dir $(shell git ls-files '*go.mod'))

.PHONY: vuln
vuln: toolchain ## Scan all modules for known vulnerabilities; GOVULNDB overrides the database URL
	@failed=; for module in $(MODULES); do echo "$$module"; \
	  go run golang.org/x/vuln/cmd/govulncheck@v1.11.0 -scan package $${GOVULNDB:+-db "$$GOVULNDB"} -C "$$module" ./... || failed=1; done; [ -z "$$failed" ]

.PHONY: versions
versions: ## Update the components and the CNI presets' charts to their newest patch releases; ONLY='runc etcd' selects some
	go run ./components/release/versions $(ONLY)
	go test ./components -update

.PHONY: outdated
outdated: toolchain ## List the pins that are behind; ONLY='components charts plugins libraries' selects kinds
	@go run ./components/release/versions -outdated $(ONLY)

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
	@umask 022; $(WITH_HUGE_PAGES) $(WITH_LARGE_HEAP) GOOS=$(word 1,$(subst -, ,$*)) GOARCH=$(word 2,$(subst -, ,$*)) \
	  go build -v $(BUILD_FLAGS) -o $(STAGE)/$*/bin/clusterctl ./cmd/clusterctl 2>&1 | $(COUNTED)
	@umask 022; $(WITH_LARGE_HEAP) go run $(BUILD_FLAGS) ./cmd/packaging/assets $(STAGE)/$*
	@gzip -9n $(STAGE)/$*/share/man/man1/*.1
	@umask 022; { ls examples/*.yaml; find docs examples/gitops examples/monitoring examples/scripts -name .clusterctl -prune -o -type f -print; } | while read -r file; do \
	  mode=644; [ ! -x "$$file" ] || mode=755; to="$(STAGE)/$*/share/doc/clusterctl/$$file"; \
	  mkdir -p "$${to%/*}"; install -m $$mode "$$file" "$$to"; \
	done

.PHONY: check-prefix
check-prefix:
	@cmd/packaging/prefix.sh check "$(DESTDIR)$(PREFIX)"

.PHONY: install
install: check-prefix stage-$(NATIVE) ## Install the binary, man pages and completions below DESTDIR and PREFIX
	@cmd/packaging/prefix.sh install "$(DESTDIR)$(PREFIX)" $(STAGE)/$(NATIVE)
	@echo "installed clusterctl $(VERSION) as $(DESTDIR)$(PREFIX)/bin/clusterctl"

.PHONY: uninstall
uninstall: ## Delete the unchanged files that "make install" wrote below DESTDIR and PREFIX
	@cmd/packaging/prefix.sh uninstall "$(DESTDIR)$(PREFIX)"

# Files are named one by one, because a state directory or a backup can be anywhere.
.PHONY: clean
clean: ## Delete the binaries and packages in this checkout; keeps states, backups and caches
	@[ ! -d $(STAGE) ] || { find $(STAGE) -name .clusterctl -prune -o -type f \( -name clusterctl -o -path '*/share/*' \) -exec rm {} +; \
	  find $(STAGE) -type d -empty -not -path '*/.clusterctl*' -delete; }
	rm -f $(CLI) $(CLI)-race bin/suite bin/*.test bin/release-time.key bin/release-time.pub components/bundle/recipes/recipes.zip
	rm -f dist/clusterctl-*-{linux,darwin}-*.tar.gz dist/clusterctl_*.deb dist/clusterctl-*.rpm dist/SHA256SUMS
	@rmdir bin dist 2>/dev/null || true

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
