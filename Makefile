# Run "make test" to build and test kelp, and "make help" to list the targets.

SHELL := /bin/bash
.DEFAULT_GOAL := build
.NOTPARALLEL:
.PHONY: check-hosts deps deps-test deps-e2e build dist publish sign-list advisories patches run test test-changed test-full test-night test-release test-year year-calendar test-quick test-unit test-unit-all test-race test-fuzz test-main test-e2e test-chaos test-careless test-sequences test-soak test-hosts test-vm test-cgroup2 test-arm64 test-upgrades test-publish test-addons test-crun test-debian13 conformance-etcd lab picture screenshot gateway-conformance conformance critest bench bench-scale bench-doctor lint generate golden clean help

# All builds use the same flags and share the build cache. The tags exclude libc resolvers and
# SQLite extensions, so that the binary is static, and request traces of gRPC, which make small
# programs a third larger. They also exclude kustomize's Go plugins: a static binary cannot load any,
# but the linker keeps all code for them, and needs twice the time. No program needs debug information,
# and compiling takes a tenth less time without it. For a debugger, run make with DWARF=true.
TAGS := netgo,osusergo,sqlite_omit_load_extension,grpcnotrace,kustomize_disable_go_plugin_support
DWARF ?= false
export GOFLAGS := -trimpath -buildvcs=false -gcflags=all=-dwarf=$(DWARF) -tags=$(TAGS) '-toolexec="$(CURDIR)/scripts/gotool"'

# scripts/toolchain downloads Go to this directory if the machine has none, or an old version. After su
# without a login, PATH lacks the programs of root.
export PATH := $(CURDIR)/.build/go/bin:$(PATH):/usr/sbin:/sbin

# A first build has gigabytes of temporary files, and Debian 13 keeps /tmp in memory.
export GOTMPDIR ?= $(or $(TMPDIR),/var/tmp)

# scripts/progress counts from here.
export KELP_PROGRESS_BEGAN := $(shell date +%s)

# Regular expression for the names of the tests that test-e2e runs.
E2E ?= .

deps: ## install what a build and a run need: missing Debian packages, and Go
	@scripts/deps build run

check-hosts: ## say whether test hosts can run on this machine
	@scripts/check-hosts
	@$(if $(filter $@,$(MAKECMDGOALS)),echo "test hosts can run on this machine")

# Install what make test needs, too; services are not started.
deps-test:
	@scripts/deps build run test
	@scripts/restic $$(go env GOHOSTARCH) >/dev/null
	@scripts/old-restic >/dev/null
	@go mod download -C scripts/modules/pebble

# Install what all other scenarios need, too, such as databases.
deps-e2e: deps-test
	@scripts/deps scenarios

# The other groups of scripts/deps. They come before build, so that a missing package shows at once.
deps-%:
	@scripts/deps $*

build: deps ## build bin/kelp with its embedded programs and images
	@scripts/payload
	@scripts/images
	@scripts/build

run: build ## start a cluster on this machine
	@scripts/run

# The steps of the four tiers. Each test is run by one of them, which tests/rules checks.
TEST_STEPS := test-unit test-main
FULL_STEPS := lint test-unit-all test-hosts test-e2e
NIGHT_STEPS := test-vm test-race test-fuzz
RELEASE_STEPS := test-year year-calendar test-publish test-upgrades test-addons test-crun test-debian13 test-cgroup2 test-arm64 gateway-conformance critest conformance conformance-etcd

# In a tier, a unit test that lacks a tool fails instead of skipping.
TIER := KELP_TEST_STRICT=1 scripts/steps

test: check-hosts deps-test build ## run the unit tests and the main scenarios; to continue any tier: RESUME=1
	@$(TIER) $(TEST_STEPS)

test-changed: ## run lint, and the unit tests and scenarios for the files that differ from the main branch or from BASE; to see only the choice: DRY_RUN=1
	@command -v go >/dev/null && scripts/toolchain || scripts/deps build
	@go build -o .build/run-changed ./tests/cmd/changed
	@exec .build/run-changed -base="$$BASE" $(if $(DRY_RUN),-dry-run) $(if $(RESUME),-resume)

test-full: check-hosts deps-e2e deps-ansible deps-browser deps-lint build ## run lint, and all unit tests and scenarios; for some steps: ONLY=names
	@REPEAT=1 $(TIER) $(or $(ONLY),$(FULL_STEPS))

test-night: deps-test deps-vm build ## run virtual machines, the race detector and fuzzing; for some steps: ONLY=names
	@REPEAT=1 $(TIER) $(or $(ONLY),$(NIGHT_STEPS))

test-release: check-hosts deps-e2e deps-vm deps-conformance build ## run the rehearsals of a year and of a release, upgrades from the last release, real add-ons, Debian 13 with cgroup v2, a site on arm64 and the conformance suites
	@$(TIER) $(or $(ONLY),$(RELEASE_STEPS))

test-quick: check-hosts deps-test build ## run lint, the unit tests and a failover test with three servers
	@E2E=TestThreeServers/killed $(TIER) lint test-unit test-e2e

# Without vet, because scripts/lint runs it and it takes minutes. With ALONE=1, one package runs at a time.
TESTFLAGS := -vet=off -ldflags='-s -w' $(if $(ALONE),-p=1)

# The packages of the unit tests, such as pkg/config or ./pkg/volumes/...
PKG ?= ./...
PACKAGES = $(addprefix ./,$(patsubst ./%,%,$(PKG)))

test-unit: ## run the unit tests and the rules, which need no root, no network and no tools; for some packages: PKG=pkg/config
	@scripts/toolchain
	@scripts/progress "download for the tests" go list -deps -test -f "{{/* nothing */}}" $(PACKAGES)
	go test $(TESTFLAGS) -short -timeout=20m $(PACKAGES)

# Like test-unit, with the slow tests.
test-unit-all:
	go test $(TESTFLAGS) -timeout=30m $(PACKAGES)
	$(if $(filter ./...,$(PKG)),CGO_ENABLED=0 go test -C scripts/modules/coredns $(TESTFLAGS) .)

test-race: ## run the unit tests of kelp's packages with the race detector; tests/races.txt lists those of upstream
	GORACE="suppressions=$(CURDIR)/tests/races.txt" go test $(TESTFLAGS) -race -timeout=90m ./cmd/... ./pkg/...

# How long each fuzz test runs.
FUZZTIME ?= 10s

# Run each fuzz test for FUZZTIME.
test-fuzz:
	@scripts/fuzz $(FUZZTIME)

# SUITE runs scenarios, each in its own process, and records their results under the name of the
# target, or under RESULTS.
SUITE = go run ./tests/cmd/suite -step=$(or $(RESULTS),$@) $(if $(RESUME),-resume) $(if $(REPEAT),-repeat)

# Run the main scenarios on test hosts, as root.
test-main: check-hosts deps-test build
	@$(SUITE) -tags=$(TAGS),e2e -short

test-e2e: check-hosts deps-e2e deps-ansible deps-browser build ## run all scenarios on test hosts, as root; for one of them: E2E=name
	@$(SUITE) -tags=$(TAGS),e2e -run='$(value E2E)'

# The steps of test-changed, which sets the variables. Their names keep their results apart from those
# of the tiers. Root gets the tools of the unit tests, and for other users such a test skips.
.PHONY: changed-lint changed-unit changed-e2e changed-main
changed-lint: lint

IS_ROOT := $(filter 0,$(shell id -u))
changed-unit: $(if $(IS_ROOT),deps-test)
	@$(MAKE) --no-print-directory test-unit PKG="$$CHANGED_PACKAGES"

IF_CHOSEN = $(if $(findstring $(1),$(value CHANGED_SCENARIOS)),$(2))
changed-e2e: check-hosts deps-e2e $(call IF_CHOSEN,Ansible,deps-ansible) $(call IF_CHOSEN,WordPress,deps-browser) $(call IF_CHOSEN,Dashboard,deps-browser) build
	@$(SUITE) -tags=$(TAGS),e2e -run="$$CHANGED_SCENARIOS"

changed-main: check-hosts deps-test build
	@$(SUITE) -tags=$(TAGS),e2e -short -skip="$$CHANGED_SCENARIOS"

test-chaos: check-hosts deps-e2e build ## run a random sequence of faults on a cluster; set SEED, STEPS and FAULTS
	KELP_CHAOS_SEED=$(SEED) KELP_CHAOS_STEPS=$(STEPS) KELP_CHAOS_FAULTS=$(FAULTS) go test -C tests/e2e $(TESTFLAGS) -tags=$(TAGS),e2e -count=1 -timeout=2h -v -run='^TestChaos$$'

# With KELP_BIN it builds no kelp, so that several seeds can run side by side.
test-careless: check-hosts deps-e2e $(if $(KELP_BIN),,build) ## make the mistakes of a careless user in a random order; set SEED, SERVERS=3 and KELP_BIN; for some steps: STEPS=names
	KELP_CARELESS_SEED='$(SEED)' KELP_CARELESS_SERVERS='$(if $(filter file,$(origin SERVERS)),,$(SERVERS))' KELP_CARELESS_STEPS='$(STEPS)' \
	go test -C tests/e2e $(TESTFLAGS) -tags=$(TAGS),e2e -count=1 -timeout=2h -v -run='^TestCarelessUser$$'

test-year: check-hosts deps-e2e build ## rehearse a year without a login on three servers and an agent; set SEED; for some steps: STEPS=names
	@export KELP_YEAR_SEED='$(SEED)' KELP_YEAR_STEPS='$(STEPS)'; \
	$(SUITE) -tags=$(TAGS),e2e,year -run=TestYear

# Move the clock of an emulated server a year forward, and back.
year-calendar: deps-test deps-vm build
	@$(SUITE) -tags=$(TAGS),vm -run=TestCalendar

test-sequences: deps-test ## search for a sequence of deletions and recoveries that loses data of a volume, as root; set SEED and SEEDS
	go test $(TESTFLAGS) -count=1 -timeout=4h ./pkg/volumes/leader -run=RandomSequences -seed=$(or $(SEED),1) -seeds=$(or $(SEEDS),500)

test-soak: check-hosts deps-e2e build ## keep three servers busy for 45 minutes, and fail if their use of a resource keeps growing; set DURATION
	@go build -o .build/run-soak ./tests/cmd/soak
	@exec .build/run-soak $(if $(DURATION),-duration=$(DURATION))

# Test the test hosts, and containerd, floating addresses and volume backups without the rest of kelp, as root.
test-hosts: check-hosts deps-e2e build
	go test $(TESTFLAGS) -tags=$(TAGS),e2e -count=1 -timeout=10m ./tests/internal/hosts ./pkg/node ./pkg/node/floating
	go test $(TESTFLAGS) -tags=$(TAGS),e2e -count=1 -timeout=20m -run='SIGKILL|FullDisk' ./pkg/volumes/leader

# Install kelp and run its container image on emulated machines with Debian 13 and cgroup v2.
test-vm: deps-test deps-vm build
	@$(SUITE) -tags=$(TAGS),vm -run=VirtualMachine

# Follow the README on an emulated machine with Debian 13, and run test hosts there with systemd's cgroup driver.
test-cgroup2: deps-test deps-vm build
	@$(SUITE) -tags=$(TAGS),vm -run=OrdinaryMachine

# Build kelp for arm64, and run a site on an emulated arm64 machine.
test-arm64: deps-test deps-vm deps-arm64 build
	@scripts/build-for arm64
	@$(SUITE) -tags=$(TAGS),vm -run=ARM64

# Regular expression for the names of the tests that test-upgrades runs.
UPGRADES ?= TestRelease

test-upgrades: check-hosts deps-e2e build ## build the last release, upgrade clusters of it, and start on the data of each format; for one test: UPGRADES=name
	@$(SUITE) -tags=$(TAGS),e2e,release -limit=2h -run='$(value UPGRADES)'

# Publish the last commit as two signed releases on a local server; install, upgrade and roll back.
test-publish: check-hosts deps-e2e build
	@$(SUITE) -tags=$(TAGS),e2e,release -run=TestPublishedReleases

# Run the real Multus, metrics-server and Traefik; Traefik needs micromamba, or TRAEFIK=path.
test-addons: check-hosts deps-e2e build
	@$(SUITE) -tags=$(TAGS),e2e,release -limit=1h -run=TestRealAddons

# Upgrade crun under a database, and reboot its host twenty times; needs micromamba.
test-crun: check-hosts deps-e2e build
	@$(SUITE) -tags=$(TAGS),e2e,release -limit=30m -run='TestCrunIsUpgraded|TestRebootsLeakNothing'

test-debian13: check-hosts deps-test deps-image ## run the commands of the README and make dist on a new Debian 13, with the last commit or COMMIT; to debug: KEEP=1
	@scripts/test-debian13 -commit='$(or $(COMMIT),HEAD)' $(if $(KEEP),-keep)

# Number of hosts of "make lab", by role.
SERVERS ?= 3
AGENTS ?= 1
BARE ?= 0

lab: check-hosts deps-e2e build ## run a cluster on test hosts until Ctrl-C; .build/lab/HOST runs commands there; set SERVERS, AGENTS, BARE, CONFIG
	@go build -o .build/run-lab ./tests/cmd/lab
	@exec .build/run-lab -servers=$(SERVERS) -agents=$(AGENTS) -bare=$(BARE) -config="$$CONFIG"

picture: build ## draw docs/status.svg from the output of kelp doctor for a site with a mistake
	go run ./tests/cmd/picture

screenshot: check-hosts deps-e2e deps-browser build ## draw docs/dashboard.svg from the dashboard of a server with three sites
	go run -tags=$(TAGS),e2e ./tests/cmd/screenshot

gateway-conformance: check-hosts deps-e2e build ## run the official tests of the Gateway API, and write docs/reference/gateway-api-conformance.yaml; for one of them: TEST=name
	go test -C tests/e2e/gatewayconformance -tags=$(TAGS),conformance -vet=off -ldflags='-s -w' -count=1 -timeout=3h $(if $(TEST),-run='Conformance/$(TEST)$$')

# Datastore of "make conformance": sqlite or etcd.
DATASTORE ?= sqlite

conformance: check-hosts deps-e2e deps-conformance build ## run the official conformance tests of Kubernetes, and write docs/internals/conformance.md; set DATASTORE=etcd; for a part: FOCUS=regexp
	@scripts/conformance
	@go build -o .build/run-conformance ./tests/cmd/conformance
	@exec .build/run-conformance -datastore=$(DATASTORE) -focus='$(FOCUS)'

conformance-etcd:
	@$(MAKE) --no-print-directory conformance DATASTORE=etcd

critest: check-hosts deps-e2e deps-conformance build ## run the official tests of container runtimes, and write docs/internals/conformance.md; for a part: FOCUS=regexp
	@scripts/conformance --runtime
	@go build -o .build/run-conformance ./tests/cmd/conformance
	@exec .build/run-conformance -runtime -focus='$(FOCUS)'

dist: deps ## build the release files for install.sh in dist/; for ARCHS and DIST_URL see scripts/dist
	@scripts/dist

publish: deps ## sign the release files of a tag, attach them to a draft on GitHub, and add it to the list of releases; see scripts/publish
	@scripts/deps publish
	@scripts/publish

sign-list: deps ## sign the list of releases again; to withdraw a release: WITHDRAW=version; see scripts/releases
	@$(if $(LIST),,scripts/deps publish)
	@scripts/releases

advisories: build ## list known vulnerabilities in kelp that have no VEX statement
	@scripts/advisories

patches: build ## list the modules in kelp and its embedded programs that have a newer patch release
	@go run ./scripts/patches bin/kelp $$(find .build/programs/payload .build/programs/images -type f ! -name pause)

bench: check-hosts deps-e2e build ## measure outages, standby copies, the history and the verdicts, compare kelp with a release, and write the results to the docs; for a part: ONLY=targets; to continue: RESUME=1
	@go build -o .build/run-bench ./tests/cmd/bench
	@exec .build/run-bench $(if $(ONLY),-only=$(ONLY)) $(if $(RELEASE),-release=$(RELEASE)) $(if $(RESUME),-resume)

# Numbers of nodes of "make bench-scale".
NODES ?= 100,500,1000
# Number of Ingresses among which it measures single changes. If only NODES is set, it measures none.
CHANGES ?= $(if $(filter file,$(origin NODES)),200,0)

bench-scale: check-hosts deps-e2e build ## measure one server with 100, 500 and 1,000 fake nodes, and single changes among many objects, and write the results to the docs; for a short run: NODES=20
	@go build -o .build/run-bench ./tests/cmd/bench
	@exec .build/run-bench -nodes=$(NODES) -changes=$(CHANGES) -o=.build/bench-scale.json

bench-doctor: check-hosts deps-test $(if $(KELP_BIN),,build) ## make random mistakes in applications, and count how many the doctor names; set SEED, MISTAKES, COPIES and KELP_BIN
	@go build -o .build/run-bench-doctor ./tests/cmd/bench/doctor
	@exec .build/run-bench-doctor -seed=$(or $(SEED),1) $(if $(MISTAKES),-mistakes=$(MISTAKES)) $(if $(COPIES),-copies=$(COPIES))

lint: ## run gofmt, vet, staticcheck and shellcheck
	@scripts/deps build lint
	@scripts/lint

generate: ## update generated files
	go generate ./pkg/...

golden: ## update golden files; the run fails, so that you review them
	go test $$(grep -rl --include='*_test.go' internal/golden pkg | xargs -n1 dirname | sort -u | sed 's|^|./|') -update

clean: ## delete build output, but not the cluster's data
	rm -rf bin dist .build
	rm -rf scripts/modules/cni/*/
	find pkg/node/payload/embedded pkg/node/images/embedded -type f ! -name README.md ! -name .gitignore -delete

help: ## list the targets
	@sed -n 's/^\([a-z0-9-]*\):.*## \(.*\)/\1\t\2/p' $(MAKEFILE_LIST) | expand -t 22
