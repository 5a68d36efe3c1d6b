# These targets of earlier releases keep working. Each runs the steps of internal/tier/run/steps.go that contain its tests.

test-full_steps       = tools vet lint long-simulations race more-race long-tests long-stories older-kafka benchmarks e2e-benchmarks
test-go_steps         = long-simulations race more-race no-race-marked benchmarks
real-clock_steps      = tools compile stories older-kafka race race-marked no-race no-race-marked benchmarks e2e-benchmarks
e2e_steps             = tools compile stories older-kafka
e2e-sample_steps      = $(e2e_steps)
e2e-older_steps       = tools compile older-kafka
race_steps            = simulations race more-race
race-others_steps     = race more-race
race-sample_steps     = race
race-sim_steps        = more-race
sim-race-sample_steps = race-marked
sim-kdc_steps         = race-marked
no-race_steps         = no-race race-marked
sizes_steps           = no-race-marked
low-priority_steps    = simulations race-marked
core_steps            = simulations
core-sample_steps     = simulations
sim-sample_steps      = simulations
bench-once_steps      = benchmarks
bench-e2e-once_steps  = e2e-benchmarks

older := $(patsubst %_steps,%,$(filter %_steps,$(.VARIABLES)))
.PHONY: $(older) crash whatif bench-smoke

$(older):
	@$(RUN) $($@_steps)

crash:
	BATON_SIM_SEEDS=300 $(LONG) -v ./sim

whatif:
	$(LONG) -v -run '^TestWhatIf$$' ./sim

bench-smoke:
	$(LONG) -v -run '^TestBothArriveAtTheSame$$' ./e2e/sidebyside
