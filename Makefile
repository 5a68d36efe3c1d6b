# Every target works from a fresh clone. Go and Maven fetch what they need; e2e/install.sh installs Java, Maven, kcat and a KDC.

GO       ?= go
LINT     := $(GO) run github.com/golangci/golangci-lint/v2/cmd/golangci-lint@v2.15.0
VERSION  ?= $(shell cmd/controller/packaging/version.sh)
LDFLAGS  := -X baton/internal/version.number=$(VERSION)
# Where make install puts the command, its man pages, completion and systemd unit. DESTDIR is for those who make packages.
PREFIX   ?= /usr/local
DESTDIR  ?=
# The race detector makes a package several times slower; the limit is for a machine with two cores.
TIMEOUT  ?= 60m
# go-zookeeper is built without the race detector: after each connect it reads the newest zxid without a lock while replies come in.
# Baton does not depend on that value (zkstore/internal/client/dial.go).
RACE     := -race -gcflags=github.com/go-zookeeper/zk=-race=false
# Packages whose tests take longest: they start first, so that both processors have work until the end.
LONGEST  := ./cmd/controller ./server ./zkstore ./zkserver/conformance ./node ./dev
# The same for the short tests.
SLOWEST  := ./zkstore ./sim ./cmd/controller ./planner/internal/coresim ./server ./node ./dev
# The core, the proposals and internal/archtest: one goroutine owns their state, so the race detector has nothing to find there.
CORE     := ^baton/\(epoch\|isr\|partition\|cluster\|quota\|recovery\|planner\|internal/balance\|internal/archtest\)\(/\|$$\)
# The only test of sim that has real time-outs.
SIM_KDC  := ^TestFirstStepsWithAKDC$$
# The tests of sim that make test repeats with the race detector.
SIM_RACE := ^Test(Seeds|StallSeeds|AutomaticRepair)$$
# Packages that make test runs without the race detector. The tests of node, admin, dev, sim and zkserver run their servers with it.
NO_RACE  := cmd/controller zkserver/conformance
# These packages and their tests start no goroutine.
NO_RACE  += internal/acl internal/usage whatif/compare
# End-to-end tests that make test leaves to make test-full, to stay within half an hour. These compare Kafka's tools, clients and key stores:
E2E_LONG := SameTools|SameToolsForTwoUsers|Week|Stores|Sequences
# These also run in make test-matrix, on each release of Kafka:
E2E_LONG := $(E2E_LONG)|RepairDuringBalance|ClientsOnAnEmptyCluster
# These have smaller counterparts in the tests of sim, node, zkstore and server:
E2E_LONG := $(E2E_LONG)|BadData|IdleClients|BrokersDoNotFindBaton|Arbitration|Elections
# These test the demo and the test programs:
E2E_LONG := $(E2E_LONG)|MakeRunKafka|PromptOnRealBrokers|BrokersOnZkserver|TwoBatons|OneTestOfKafka
# The stories of make e2e-older.
OLDER    := TakeoverAndHandback|RollingRestart|PowerLoss|Reassignment|TopicDeletion
# Fewer garbage collections save processor time. The race detector would sleep for a second at the end of each process.
QUICKER  := GOGC=400 GORACE=atexit_sleep_ms=0
# The packages outside of e2e whose tests have a function with this prefix.
packages-with = $$(grep -rl --include='*_test.go' '^func $(1)' * | grep -v '^e2e/' | xargs dirname | sort -u | sed 's|^|./|')
# The Kafkas of make test-matrix, and the stories that are told on each.
KAFKAS   ?= 2.4.1 2.8.2 3.3.2 3.9.1 3.9.2
STORIES  ?= TestAdminAnswers|TestTakeoverAndHandback|TestRollingRestart|TestActiveKilled|TestZombie|TestArbitration|TestAutoCreatedTopicsLeaveBaton|TestClientsOnAnEmptyCluster|TestTopicDeletion|TestReassignment|TestElections|TestLogDirFailure|TestLogDirFailureInTransactions|TestReplicasAreMeasuredAboveTheHighWatermark|TestRecoveryPage|TestLongerLogIsTheWrongOne|TestReturnedLeader|TestRecoveryStrategies|TestEveryVerb|TestSecuredCluster|TestKerberosCluster|TestOAuthCluster|TestRelayedLogins|TestRelayedLoginsWithACLs|TestLoadAndProposals|TestJobs|TestSecondFailureDuringAJob|TestRepairDuringBalance
# Its Java client that is newer than every broker with ZooKeeper.
JAVA_CLIENT ?= 4.1.1
# The Baton that its rolling upgrade begins with: a tag or a commit. Empty is the last tag, or the oldest one that has to work.
OLD      ?= $(BATON_OLD)
# Seeds of the simulation in a soak.
SEEDS    ?= 20000
# The first seed of a soak, and the seed of make mutants. It is drawn at random unless it is given.
ifndef SEED
SEED     := $(strip $(shell od -An -N3 -tu4 /dev/urandom))
endif
# How many new inputs each fuzz target tries. With a duration such as 5s, go test fails now and then on a busy machine
# ("context deadline exceeded").
FUZZTIME ?= 10000x
# How the controllers are compared: flags of e2e/sidebyside; '-against PATH' for this Baton against another binary.
BENCH    ?= -json bench.json -svg bench.svg
# Which random weeks are played under both controllers: flags of e2e/week.
WEEK     ?= -seeds 1-3
# The stories of make jobs, as a pattern for go test -run.
JOBS     ?= TestAutomaticRepair|TestJobsAndKafkasTool|TestFailuresDuringAJob|TestJobSlowsDown|TestRepairDuringBalance|TestJobUnderOtherControllers|TestJobOfAnOlderBaton|TestBrokersMoveLogs|TestJobEvensOutDisks|TestDiskMovesUnderOtherControllers|TestLogStarts|TestWaitsWhileLeadersMove
# Flags of internal/bugs.
BUGS     ?=
# How many mutants are drawn, and more flags of internal/bugs/mutants.
N        ?= 40
MUTANTS  ?=
# Classes of Kafka's own tests for test-kafka, with commas between, with or without package; Class#method for one method.
CLASSES  ?=

.PHONY: run install dist test-packages run-kerberos run-kafka test test-go tools test-fast test-matrix record-brokers test-kafka lint vet race core race-sim race-others low-priority sizes whatif crash fingerprint e2e e2e-older fuzz bench bench-smoke bench-go bench-once failover jobs week disks soak bugs mutants build docs screenshots clean help
.PHONY: test-full real-clock e2e-sample core-sample sim-sample sim-race-sample race-sample no-race sim-kdc bench-e2e bench-e2e-once

help: ## list the targets
	@grep -hE '^[a-z0-9-]+:.*##' $(MAKEFILE_LIST) | sed 's/:.*## /\t/' | expand -t 12

build: ## bin/baton, a static binary, and the link bin/controller
	CGO_ENABLED=0 $(GO) build -trimpath -ldflags '$(LDFLAGS)' -o bin/baton ./cmd/controller
	@ln -sf baton bin/controller

install: build ## install Baton below PREFIX, /usr/local by default
	@rm -rf bin/share && $(GO) test -vet=off -count=1 ./cmd/controller -run '^TestShare$$' -share '$(CURDIR)/bin/share' > bin/share.log || { cat bin/share.log; exit 1; }
	@cmd/controller/packaging/install.sh bin/baton bin/share '$(DESTDIR)' '$(abspath $(PREFIX))'
	@echo 'installed $(DESTDIR)$(abspath $(PREFIX))/bin/baton'

dist: ## dist/: static binaries in archives, deb and rpm packages, an SBOM and checksums, for linux on amd64 and arm64
	@GO='$(GO)' cmd/controller/packaging/dist.sh '$(VERSION)'

test-packages: dist ## the packages on a fresh Debian, a boot with systemd, and make install from a clone; installs debootstrap; some minutes, as root
	@GO='$(GO)' cmd/controller/packaging/test.sh

run: ## a minute, with nothing but Go: a cluster in one process; breaks brokers and Batons, or asks what to break
	$(GO) build -buildvcs=false -o bin/demo/baton ./cmd/controller && bin/demo/baton dev

run-kerberos: ## the same with Kerberos, TLS and ACLs; needs MIT's KDC, which make tools installs
	$(GO) build -buildvcs=false -o bin/demo/baton ./cmd/controller && bin/demo/baton dev --kerberos

run-kafka: ## make run on real Kafka 3.9.1, in some two minutes; needs Java 17 and Maven 3
	$(GO) build -buildvcs=false -o bin/demo/baton ./cmd/controller && bin/demo/baton dev --kafka 3.9.1

test: tools vet lint ## everything that has to pass; installs Java, Maven, kcat and a KDC if they are missing
	@$(MAKE) --no-print-directory -j 2 real-clock low-priority

test-full: tools vet lint ## before a release: make test with the long end-to-end tests, more seeds, and every crash point
	@$(MAKE) --no-print-directory -k e2e bench-e2e-once test-go

# make test has given one of its two jobs to low-priority, so the second line starts two of its own.
real-clock:
	@$(MAKE) --no-print-directory e2e-sample
	@$(MAKE) --no-print-directory -k -j 2 race-sample no-race bench-e2e-once sim-kdc sizes bench-once

e2e-sample:
	@$(MAKE) --no-print-directory e2e E2E_SKIP='$(E2E_LONG)' OLDER='TakeoverAndHandback|RollingRestart|PowerLoss'

race-sample:
	@$(MAKE) --no-print-directory race-others RACE_SKIP='$(NO_RACE)'

# baton run has goroutines of its own, so its tests are repeated with the race detector.
no-race:
	$(QUICKER) $(GO) test -vet=off -count=1 -timeout $(TIMEOUT) -p 1 $(NO_RACE:%=./%)
	$(QUICKER) $(GO) test -vet=off $(RACE) -count=1 -timeout $(TIMEOUT) -run '^Test(Run|SecondSignal|Metrics|Secrets)' ./cmd/controller

# Tests with a real clock often wait for sessions to expire and brokers to start. These tests run beside them, one after the other, and with
# a lower priority, so that the others do not miss their time-outs.
low-priority:
	@nice -n 10 $(MAKE) --no-print-directory -j 1 -k sim-race-sample core-sample sim-sample TIMEOUT=3h

core-sample:
	$(QUICKER) $(GO) test -short -vet=off -count=1 -timeout $(TIMEOUT) $$($(GO) list ./... | grep '$(CORE)')
	$(GO) test -vet=off -count=1 -timeout $(TIMEOUT) -run '^TestWorkGrowsWithTheJob$$' ./planner

# The run with the race detector is first, because most of it has one thread and would leave a core idle at the end.
sim-race-sample:
	$(QUICKER) BATON_SIM_SEEDS=10 $(GO) test -vet=off $(RACE) -count=1 -timeout $(TIMEOUT) -run '$(SIM_RACE)' ./sim

# With -short, TestFirstSteps would leave out the causes that take an hour of fake time.
sim-sample:
	$(QUICKER) BATON_SIM_SEEDS=150 BATON_SIM_POINTS=220 BATON_WHATIF_SEEDS=200 \
		$(GO) test -short -vet=off -count=1 -timeout $(TIMEOUT) -skip '$(SIM_KDC)|^TestFirstSteps$$' ./sim
	$(QUICKER) $(GO) test -vet=off -count=1 -timeout $(TIMEOUT) -run '^TestFirstSteps$$' ./sim

test-go: ## the tests of make test that need no Java, with more seeds, every crash point, and the race detector for the commands and all of sim
	@$(MAKE) --no-print-directory -k core whatif crash race-sim race-others sizes bench-once

tools: ## Java 17, Maven, kcat and a KDC, with apt-get, if they are missing
	@e2e/install.sh

# Several packages and tests run for each core, because many mostly wait. Fewer garbage collections save a quarter of the processor time.
test-fast: ## no Java, no network, a few minutes; with the seeded simulation
	GOGC=400 $(GO) test -short -vet=off -count=1 -p 6 -parallel 8 $(SLOWEST) $$($(GO) list ./... | grep -v '^baton/e2e')

vet: ## go vet, once for all: the tests below leave it out
	$(GO) vet ./...

lint: ## golangci-lint, and the length of new lines
	sh .ci/long-lines
	$(LINT) run --allow-parallel-runners --timeout 30m ./...

race: core race-sim race-others ## the tests of every package outside of e2e, with the race detector; those of the core, which has one goroutine, without it

core:
	$(GO) test -vet=off -count=1 -timeout $(TIMEOUT) $$($(GO) list ./... | grep '$(CORE)')

race-sim:
	$(GO) test -vet=off $(RACE) -count=1 -timeout $(TIMEOUT) ./sim

race-others:
	$(QUICKER) $(GO) test -vet=off $(RACE) -count=1 -timeout $(TIMEOUT) \
		$$($(GO) list $(LONGEST) ./... | grep -v -e '^baton/e2e' -e '^baton/sim$$' -e '$(CORE)' $(RACE_SKIP:%=-e '^baton/%$$'))

sim-kdc:
	$(GO) test -vet=off $(RACE) -count=1 -timeout $(TIMEOUT) -run '$(SIM_KDC)' ./sim

sizes: ## requests of the greatest sizes; the race detector has time for a tenth
	$(GO) test -vet=off -count=1 -timeout $(TIMEOUT) -run '^TestRequestsThatMakeNoSense$$' ./server

crash: ## Baton killed, cut off, handing over or back at each step of what operators ask for, seeded clusters, and what a large change may cost; the race detector has time for a tenth
	BATON_SIM_SEEDS=300 $(GO) test -vet=off -count=1 -timeout $(TIMEOUT) -v -run '^(TestCrashPoints|TestSeeds|TestACLs|TestLargeChanges|TestBudget)$$' ./sim

whatif: ## check whatif predictions against simulated failures on 200 clusters
	$(GO) test -vet=off -count=1 -timeout $(TIMEOUT) -v -run '^TestWhatIf$$' ./sim

fingerprint: ## hashes of what the planner does and reports in 200 simulated clusters, 50 of them with jobs: the same before and after a change that only renames or moves code
	@$(GO) run ./planner/internal/coresim/fingerprint

# Three packages at a time, which together run three clusters at most (kafka.Room). CI=true: a missing tool is a failure.
# Baton is compiled first, or each package would do that again while its brokers wait.
e2e: tools ## real ZooKeeper and Kafka on loopback ports
	$(GO) build -o /dev/null ./cmd/controller
	CI=true $(GO) test -vet=off -count=1 -timeout 75m -p 3 -parallel 4 -v -skip '^Test($(E2E_SKIP))$$' ./e2e/stories ./e2e/...
	@$(MAKE) --no-print-directory e2e-older

# Takeover and hand-back, a crash and a rolling restart, reassignment, deletion, and a restart of everything.
e2e-older: tools ## the main stories on Kafka 2.8.2
	CI=true BATON_KAFKA=2.8.2 $(GO) test -vet=off -count=1 -timeout 30m -parallel 4 -v ./e2e/stories ./e2e/disks \
		-run '^Test($(OLDER))$$'

# make test runs only the stored inputs of the fuzz targets, so that its result does not depend on luck.
fuzz: ## try FUZZTIME new inputs on every fuzz target; an input that fails is stored in testdata/fuzz
	@targets=$$($(GO) test -vet=off -list '^Fuzz' $(call packages-with,Fuzz)) || { echo "$$targets"; exit 1; }; \
	echo "$$targets" | awk '/^Fuzz/ { found[n++] = $$1 } /^ok/ { for (i = 0; i < n; i++) print $$2, found[i]; n = 0 }' | \
	while read -r package target; do \
		echo "=== $$package $$target"; \
		$(GO) test -vet=off -run '^$$' -fuzz "^$$target\$$" -fuzztime $(FUZZTIME) "$$package" || exit 1; \
	done

test-matrix: tools ## the stories of operators on each Kafka from 2.4.1 to 3.9.2, a Java client 4.x, and upgrades under load; over an hour
	@failed=; for v in $(KAFKAS); do \
		echo "=== Kafka $$v"; \
		BATON_MATRIX=1 BATON_KAFKA=$$v $(GO) test -count=1 -timeout 40m -parallel 4 -v -run '^($(STORIES))$$' ./e2e/stories \
			|| failed="$$failed $$v"; \
	done; \
	echo '=== Java client $(JAVA_CLIENT)'; \
	BATON_JAVA_CLIENT=$(JAVA_CLIENT) $(GO) test -count=1 -timeout 20m -v -run '^(TestAdminAnswers|TestClientsOnAnEmptyCluster)$$' \
		./e2e/stories || failed="$$failed client"; \
	echo '=== upgrades'; \
	BATON_MATRIX=1 BATON_OLD=$(OLD) $(GO) test -count=1 -timeout 40m -v -run '^(TestOldestProtocolOnNewestKafka|TestRollingUpgrade|TestRollingUpgradeOfBaton|TestABrokerRejectsOnePartition|TestMaintenancePage|TestLeaveZooKeeper)$$' ./e2e/stories || failed="$$failed upgrades"; \
	if [ -n "$$failed" ]; then echo "test-matrix: failed:$$failed"; exit 1; fi

record-brokers: tools ## record the answers of Kafka 2.4.1 to 3.9.1, which make test-fast compares simulated brokers with; two minutes
	CI=true $(GO) test -count=1 -timeout 30m -v ./simbroker/internal/conformance -run '^TestRecord$$' -record

test-kafka: tools ## Kafka's own integration tests with Baton as the controller; CLASSES=A,B for others than the usual ones
	$(GO) run ./e2e/kafkatests -classes '$(CLASSES)'

bench: $(if $(findstring -against,$(BENCH)),,bench-go) ## Kafka's own controller and Baton at the same work: over an hour; BENCH='-partitions 10000 -runs 1' for less
	$(GO) run ./e2e/sidebyside $(BENCH)

bench-smoke: ## the same on a small cluster, once: both have to arrive at the same
	BATON_SOAK=1 $(GO) test -count=1 -v -run '^TestBothArriveAtTheSame$$' ./e2e/sidebyside

failover: tools ## how long writes wait after kill -9 of a broker, under both controllers: a quarter of an hour; FAILOVER='-kills 3 -settings 1' for less
	@$(GO) run ./e2e/failover $(FAILOVER)

jobs: tools ## jobs on real brokers: with 1 GB in turns with Kafka's tool, through failures, and under other controllers; twenty minutes
	CI=true BATON_SOAK=1 $(GO) test -vet=off -count=1 -timeout 90m -parallel 2 -v -run '$(JOBS)' ./e2e/stories

week: tools ## random weeks of work and failures on real brokers, under Kafka's own controller and under Baton at the same time, and a table of what clients notice: a few minutes each; WEEK='-seeds 1-20' for more, WEEK=-help for all flags
	@$(GO) run ./e2e/week $(WEEK)

bench-go: ## the benchmarks of every package outside of e2e
	$(GO) test -run '^$$' -bench . -benchmem $$($(GO) list ./... | grep -v '^baton/e2e')

# With the flag -bench itself, go test would run one package at a time.
bench-once: ## each benchmark of bench-go once, the long ones at a small size, to notice a broken one
	$(GO) test -short -vet=off -count=1 -run '^$$' $(call packages-with,Benchmark) -args -test.bench=. -test.benchtime=1x

bench-e2e: tools ## the benchmarks that need real brokers or a browser: elections during 1,000 logins, and the page of a large cluster
	CI=true BATON_SOAK=1 $(GO) test -count=1 -run '^$$' -bench . -benchtime 20x ./e2e/stories ./e2e/page

# Each variant starts a cluster, so one variant of each benchmark has to do.
bench-e2e-once:
	CI=true $(GO) test -vet=off -count=1 -run '^$$' -bench . -skip 'Logins/(SCRAM|SASL_PLAINTEXT)' -benchtime 1x ./e2e/stories ./e2e/page

disks: tools ## incidents with damaged disks on real brokers, under Kafka's own controller and under Baton, and a table of what was lost: half an hour
	@out=$$(mktemp); BATON_DISKS=all $(GO) test -count=1 -timeout 3h -v ./e2e/disks > $$out 2>&1; code=$$?; \
	if [ $$code != 0 ]; then cat $$out; fi; \
	echo '| incident | controller | topic | acknowledged | result |'; echo '|---|---|---|---|---|'; sed -n 's/.*TABLE //p' $$out; rm -f $$out; exit $$code

soak: export BATON_SOAK = 1
soak: export BATON_SIM_SEEDS = $(SEEDS)
soak: tools ## hours: the search for new failures, from a random seed or from SEED, and the tests that are too long for make test
	@echo 'soak: the first seed is $(SEED); make soak SEED=$(SEED) runs the same seeds again'
	$(GO) test -count=1 -timeout 6h ./planner/internal/coresim -first $(SEED)
	$(GO) test -count=1 -timeout 6h ./sim -seed $(SEED)
	$(GO) test -count=1 -timeout 6h -v ./sim -run TestStallSeeds -seed $(SEED) -seeds 2000
	$(GO) test -count=1 -timeout 6h -v ./cmd/controller -run TestObeyingOperator -seed $(SEED) -seeds 2000
	BATON_WALKS_SEED=$(SEED) $(GO) test -count=1 -timeout 6h $$($(GO) list ./... | grep -v -e '^baton/e2e' -e '/sim$$' -e '/coresim$$')
	BATON_SOAK= BATON_SIM_SEEDS= $(MAKE) --no-print-directory race-sim
	@$(MAKE) --no-print-directory fuzz
	CI=true BATON_NAMES_SEED=$(SEED) BATON_ACL_SEED=$(SEED) BATON_SEQUENCE_SEED=$(SEED)-$$(($(SEED) + 299)) \
		$(GO) test -count=1 -timeout 12h -p 3 -parallel 4 -v ./e2e/...

bugs: ## plant known bugs, and show which kind of test finds which: hours; BUGS=-first stops at the first test that finds one: minutes
	$(GO) run ./internal/bugs $(BUGS)

mutants: ## draw N small changes of the packages that decide, at random or from SEED, and list those that the fast tests do not notice
	$(GO) run ./internal/bugs/mutants -seed $(SEED) -n $(N) $(MUTANTS)

docs: ## write the pages that are made from the code: the reference, and the recorded session of make run
	$(GO) test -count=1 ./docs ./admin ./cmd/controller -run '^TestReference$$' -rewrite
	NO_COLOR=1 $(MAKE) -s run < /dev/null | docs/session.sh

screenshots: tools ## docs/page: each state of the web page, on a phone and a laptop, light and dark
	$(GO) test -count=1 ./e2e/page -run '^TestStates$$' -pictures '$(CURDIR)/docs/page'

clean:
	rm -rf bin dist
