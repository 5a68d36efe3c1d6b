# These targets of earlier releases keep working. Most run the steps of internal/testkit/tier/run/steps.go that contain their tests.

test-full_steps       = tools vet lint long-simulations race more-race long-tests long-stories benchmarks e2e-benchmarks
test-go_steps         = long-simulations race more-race no-race-marked benchmarks
real-clock_steps      = tools compile stories older-kafka race race-marked no-race no-race-marked benchmarks e2e-benchmarks
e2e_steps             = tools compile long-stories
e2e-sample_steps      = tools compile stories older-kafka
race_steps            = long-simulations race more-race
race-others_steps     = race more-race
race-sample_steps     = race
sim-race-sample_steps = race-marked
sim-kdc_steps         = race-marked
no-race_steps         = no-race race-marked
sizes_steps           = no-race-marked
low-priority_steps    = simulations race-marked
core_steps            = long-simulations
core-sample_steps     = simulations
sim-sample_steps      = simulations
bench-once_steps      = benchmarks
bench-e2e-once_steps  = e2e-benchmarks

OLDER ?= TakeoverAndHandback|RollingRestart|PowerLoss|Reassignment|TopicDeletion

older := $(patsubst %_steps,%,$(filter %_steps,$(.VARIABLES)))
.PHONY: $(older) e2e-older race-sim crash whatif bench-smoke

$(older):
	@$(RUN) -fixed-seeds $($@_steps)

e2e test-full: e2e-older

e2e-older: tools
	CI=true BATON_KAFKA=2.8.2 $(GO) test -vet=off -count=1 -timeout 30m -parallel 4 -v -run '^Test($(OLDER))$$' ./e2e/stories ./e2e/disks

race-sim:
	GOEXPERIMENT=nosizespecializedmalloc $(GO) test -vet=off -race -gcflags=github.com/go-zookeeper/zk=-race=false -count=1 -timeout $(or $(TIMEOUT),60m) ./sim

crash:
	BATON_SIM_SEEDS=300 $(LONG) -v -run '^Test(CrashPoints|Seeds|ACLs|LargeChanges|Budget)$$' ./sim

whatif:
	$(LONG) -v -run '^TestWhatIf$$' ./sim

bench-smoke:
	$(LONG) -v -run '^TestBothArriveAtTheSame$$' ./e2e/sidebyside
