# Every target works from a fresh clone. make test needs only Go; testbed/e2e/install.sh installs what the tests on real Kafka need.
# testbed/tools/runtiers/steps.go has the steps of the three tiers of tests.

GO       ?= go
# A Go that can build Baton does so, and needs no network. Only an older one fetches the toolchain that go.mod names.
ifeq ($(shell GOTOOLCHAIN=local $(GO) list -m 2> /dev/null),baton)
export GOTOOLCHAIN ?= local
endif
# The empty -gcflags keeps the build of the linter the same in make lint and make test-ci.
LINT     := $(GO) run -gcflags=all= github.com/golangci/golangci-lint/v2/cmd/golangci-lint@v2.16.0
VERSION  ?= $(shell cmd/controller/packaging/version.sh)
LDFLAGS   = -X baton/internal/version.number=$(VERSION)
# 1 lets make dist build with a Go that is older than the toolchain of go.mod, and lacks its security fixes.
ALLOW_OLD_GO ?=
# Where make install puts the command, its man pages, completion and systemd unit. DESTDIR is for those who make packages.
PREFIX   ?= /usr/local
DESTDIR  ?=
# The Kafkas of the matrix from the oldest one on, and its Java client, which is newer than every broker with ZooKeeper.
KAFKAS   ?= 2.4.1 2.8.2 3.3.2 3.9.1 3.9.2
JAVA_CLIENT ?= 4.1.1
# The Baton that the rolling upgrade begins with: a tag or a commit. Empty is the last tag, or the commit of version.OldestPeer.
OLD      ?= $(BATON_OLD)
# Patterns for go test -run that replace the usual stories of make test-matrix and make jobs.
STORIES  ?=
JOBS     ?= $(shell $(RUN) -marked Jobs)
# The first seed of make soak, and the seed of make mutants; empty is a random one. It also replaces the stored first seed of a release.
SEED     ?=
# Seeds of the simulations in a soak.
SEEDS    ?= 20000
# How many new inputs each fuzz target tries. With a duration such as 5s, go test fails now and then on a busy machine
# ("context deadline exceeded").
FUZZTIME ?= 10000x
# How the controllers are compared: flags of testbed/bench/sidebyside; '-against PATH' for this Baton against another binary.
BENCH    ?= -json bench.json -svg bench.svg
# Flags of testbed/bench/realbrokers. make bench leaves it out if only BENCH is given.
BROKERS  ?= -json bench-brokers.json
# Which random weeks are played under both controllers: flags of testbed/bench/week.
WEEK     ?= -seeds 1-3
# Which power failures are played under Kafka's controller, KRaft and Baton: flags of testbed/bench/powerfailures.
POWER    ?= -seeds 1-3
# Flags of testbed/tools/bugs.
BUGS     ?=
# How many mutants are drawn, and more flags of testbed/tools/mutants.
N        ?= 40
MUTANTS  ?=
# Classes of Kafka's own tests for test-kafka, with commas between, with or without package; Class#method for one method.
CLASSES  ?=

RUN       = $(GO) run ./testbed/tools/runtiers -go '$(GO)' -kafkas '$(KAFKAS)' -java-client '$(JAVA_CLIENT)' $(if $(SEED),-seed $(SEED))
# go test for a target that prints what its tests find. With BATON_SEED, stories have their long form.
LONG      = CI=true BATON_TIER=release $(GO) test -vet=off -count=1 -timeout $(or $(TIMEOUT),6h)
# A first run mostly waits for the compiler, so Baton's own code is not optimised here. The libraries are the same as for make test.
DEMO      = GOGC=600 $(GO) build -buildvcs=false -gcflags=all=-dwarf=false -gcflags='baton/...=-dwarf=false -N -l' -ldflags=-w \
	-o bin/demo/baton ./cmd/controller && bin/demo/baton dev
PACKAGES  = $(filter-out baton/testbed/e2e% baton/testbed/bench%,$(shell $(GO) list ./...))

.PHONY: help build install dist release run run-kerberos run-kafka clean test-fast test test-ci test-release lint test-matrix test-kafka
.PHONY: test-packages fuzz soak disks jobs week bench bench-brokers failover bugs mutants fingerprint docs screenshots record-brokers
.PHONY: costs test-seeds power-failures after-test tools release-tools compile bench-go bench-e2e lint-workflow released-schemas

help:
	@awk -F ':.*## ' '/^## / { print "\n" substr($$0, 4) } /^[a-z0-9-]+:.*## / { printf "  %-15s %s\n", $$1, $$2 }' Makefile

## What a change needs

# Without -count=1, Go neither links nor runs a package whose code and files have not changed. Many packages mostly wait, so six run at once.
test-fast: ## after an edit: make test for the packages that have changed, without the simulations, e2e and bench
	@GOGC=400 $(GO) test -short -vet=off -p 6 -parallel 8 $(filter-out %sim,$(PACKAGES))

# No debugger reads these test binaries, and the information for one costs a sixth of the compiler's time.
test-fast test after-test: export GOFLAGS := $(shell GOTOOLCHAIN=local $(GO) env GOFLAGS) -gcflags=all=-dwarf=false

test: ## before a commit: every package, with simulated brokers and few seeds; needs only Go
	@$(RUN) first

lint: ## golangci-lint, functions that only tests reach, new JavaScript, and the length of new lines
	sh .ci/long-lines
	.ci/lint-javascript
	$(GO) run ./testbed/tools/deadcode
	$(LINT) run --allow-parallel-runners --timeout 30m ./...

docs: ## write the reference pages, and the recorded session of make run
	$(GO) test -count=1 ./docs ./admin ./cmd/controller -run '^TestReference$$' -rewrite
	NO_COLOR=1 $(MAKE) -s run < /dev/null | testbed/dev/testdata/session.sh

test-ci: test ## before a review: also the linter, the race detector, more seeds and real Kafka; runs make tools
	@$(MAKE) --no-print-directory after-test

## Build and try

build: ## bin/baton, a static binary
	CGO_ENABLED=0 $(GO) build -trimpath -ldflags '$(LDFLAGS)' -o bin/baton ./cmd/controller

install: build ## install Baton below PREFIX, /usr/local by default
	@rm -rf bin/share && $(GO) test -vet=off -count=1 ./cmd/controller -run '^TestShare$$' -share '$(CURDIR)/bin/share' > bin/share.log \
		|| { cat bin/share.log; exit 1; }
	@cmd/controller/packaging/install.sh bin/baton bin/share '$(DESTDIR)' '$(abspath $(PREFIX))'
	@echo 'installed $(DESTDIR)$(abspath $(PREFIX))/bin/baton'

dist: ## dist/: archives, deb and rpm packages, an SBOM and checksums, for Linux on amd64 and arm64; needs the toolchain of go.mod
	@GO='$(GO)' ALLOW_OLD_GO='$(ALLOW_OLD_GO)' cmd/controller/packaging/dist.sh '$(VERSION)'

release: ## test-release and dist/ with the toolchain of go.mod, which has the security fixes; Go may fetch it
	@$(MAKE) test-release GOTOOLCHAIN=$$(sed -n 's/^toolchain //p' go.mod)

run: ## a cluster in one process, in which brokers and Batons fail; needs only Go
	$(DEMO)

run-kerberos: ## the same with Kerberos, TLS and ACLs; needs MIT's KDC, which make tools installs
	$(DEMO) --kerberos

run-kafka: ## the same on real Kafka 3.9.1; needs Java and Maven
	$(DEMO) --kafka 3.9.1

clean: ## delete bin/ and dist/
	rm -rf bin dist

## Other tests

# Of the matrix it runs only the oldest Kafka, unless KAFKAS is given.
test-release: release-tools ## what .ci/run leaves out, in at most 150 minutes on two cores; as root; resumes when it is run again
	@$(RUN) $(if $(call given,KAFKAS),,-kafkas $(firstword $(KAFKAS))) -resume tools compile release

test-seeds: ## only the seeds of make test-release, with their failures by class; resumes when it is run again
	@$(RUN) -resume seeds

test-release test-seeds: SEED := $(or $(SEED),$(shell cat internal/version/FIRST_SEED))

lint-workflow: ## actionlint, after a change in .github/workflows
	$(GO) run github.com/rhysd/actionlint/cmd/actionlint@v1.7.12 .github/workflows/*.yml

tools: ## install Java, Maven, kcat, a KDC, Chromium, gcc and nftables with apt-get, if they are missing; as root
	@testbed/e2e/install.sh

## Long tests alone

test-matrix: ## the stories on each Kafka in KAFKAS, a Java client 4.x, and upgrades under load; over an hour
	@testbed/e2e/install.sh python node
	@BATON_OLD='$(OLD)' $(RUN) -fixed-seeds $(if $(STORIES),-run '^($(STORIES))$$' tools matrix,tools matrix java-client zookeeper upgrades)

test-kafka: tools ## Kafka's own integration tests with Baton as the controller; CLASSES=A,B chooses others
	$(GO) run ./testbed/e2e/kafkatests -classes '$(CLASSES)'

test-packages: ALLOW_OLD_GO = 1
test-packages: dist ## the packages on a fresh Debian and over the last release, a boot with systemd, and make install; as root
	@GO='$(GO)' cmd/controller/packaging/test.sh

# The other targets run only the stored inputs of the fuzz targets, so that their result does not depend on luck.
fuzz: ## try FUZZTIME new inputs on every fuzz target; an input that fails is stored in testdata/fuzz
	@failed=; for found in $$(grep -ro --include='*_test.go' '^func Fuzz[A-Za-z0-9_]*' * | sed 's|/[^/]*:func |:|'); do \
		echo "=== $$found"; \
		$(GO) test -vet=off -run '^$$' -fuzz "^$${found#*:}\$$" -fuzztime $(FUZZTIME) "./$${found%:*}" || failed="$$failed $$found"; \
	done; \
	if [ -n "$$failed" ]; then echo "fuzz: failed:$$failed"; exit 1; fi

soak: ## every test in its longest form, and more of the race detector; hours, with SEEDS seeds from SEED or from a random one
	@testbed/e2e/install.sh python node
	@BATON_SIM_SEEDS=$(SEEDS) $(RUN) soak

disks: tools ## incidents with damaged disks under both controllers, and a table of what was lost; half an hour
	@out=$$(mktemp); $(LONG) -v ./testbed/e2e/disks > $$out 2>&1; code=$$?; \
	if [ $$code != 0 ]; then cat $$out; fi; \
	echo '| incident | controller | topic | acknowledged | result |'; echo '|---|---|---|---|---|'; \
	sed -n 's/.*TABLE //p' $$out; rm -f $$out; exit $$code

jobs: tools ## the long stories of jobs, and how long producers wait; JOBS=TestName chooses one; twenty minutes
	BATON_SEED=1 $(LONG) -v -parallel 2 -run '$(JOBS)' ./testbed/e2e/stories

## Measure

given = $(filter-out file,$(origin $(1)))
bench_first = $(if $(call given,BENCH),$(if $(call given,BROKERS),bench-brokers),bench-brokers)

bench: $(bench_first) $(if $(findstring -against,$(BENCH)),,bench-go) ## both controllers, on real brokers and on stubs; BENCH='-partitions 10000 -runs 1' for less
	$(GO) run ./testbed/bench/sidebyside $(BENCH)

bench-brokers: tools ## how long producers wait on real brokers with 4,000 replicas each; BROKERS=-help lists the flags
	@$(GO) run ./testbed/bench/realbrokers $(BROKERS)

costs: ## processor time and memory of each command, path and request at two sizes; COSTS=-help lists the flags
	@$(GO) run ./testbed/bench/costs $(COSTS)

failover: tools ## how long writes wait after a broker fails, also under KRaft; FAILOVER='-kills 3 -settings 1' for less
	@$(GO) run ./testbed/bench/failover $(FAILOVER)

week: tools ## random weeks of work and failures under both controllers; WEEK=-help lists the flags
	@$(GO) run ./testbed/bench/week $(WEEK)

power-failures: tools ## what random power failures cost under Kafka's controller, KRaft and Baton; POWER=-help lists the flags
	@$(GO) run ./testbed/bench/powerfailures $(POWER)

bugs: ## plant known bugs, and show which kind of test finds which; BUGS=-first is many times faster
	$(GO) run ./testbed/tools/bugs $(BUGS)

mutants: ## draw N small changes of the packages that decide, and list those that the tests do not notice
	$(GO) run ./testbed/tools/mutants -seed $(or $(SEED),$(strip $(shell od -An -N3 -tu4 /dev/urandom))) -n $(N) $(MUTANTS)

fingerprint: ## hashes of what the planner does, which stay the same if code is only renamed or moved; SEEDS=20000 for more than 300
	@$(GO) run ./testbed/tools/fingerprint $(if $(call given,SEEDS),-seeds $(SEEDS))

## Write generated files

screenshots: tools ## docs/page: the pictures of the web page that the README and the manual show
	$(GO) test -count=1 ./testbed/e2e/page -run '^TestStates$$' -only-shown -pictures '$(CURDIR)/docs/page'

record-brokers: tools ## the answers of real brokers, which make test compares simulated brokers with
	$(LONG) -v ./testbed/simbroker/internal/conformance -run '^TestRecord$$' -record

released-schemas: ## the OpenAPI schemas of the commit in internal/version/LAST_RELEASE, for make test
	@mkdir -p .cache
	git show $$(cat internal/version/LAST_RELEASE):admin/openapi.json > .cache/openapi.json
	$(GO) test ./admin -run '^TestReleasedSchemas' -pin-schemas $(CURDIR)/.cache/openapi.json

# Parts of the targets above.

after-test:
	@$(RUN) ci

# Some stories cut the network in a namespace of their own. Without this, the run would only fail at its end.
release-tools:
	@[ "$$(id -u)" = 0 ] || { echo 'make test-release needs root, for network namespaces, mounts and the packages.'; exit 1; }
	@testbed/e2e/install.sh python node

compile:
	$(GO) build -o /dev/null ./cmd/controller

bench-go:
	$(GO) test -run '^$$' -bench . -benchmem $(PACKAGES)

bench-e2e: tools
	BATON_SEED=1 $(LONG) -run '^$$' -bench . -benchtime 20x ./testbed/e2e/stories ./testbed/e2e/page
