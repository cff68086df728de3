# Earlier releases had these targets, so scripts may call them.

demo-capture: demo-addresses
soak: bench-soak
test-variants: long-tier
test-busy-benchmarks test-waiting-benchmarks: test-benchmarks
test-benchmarks: test-failover-benchmark

test-all test-rest test-large:
	@$(GO) run ./test/stages ci

test-short:
	$(GO) test -short ./...

test-journey:
	@$(subst standard-quiet,standard-verbose,$(TEST)) ./test/journey

test-failover-benchmark:
	$(BENCH) ./test/vpc -bench 'Failover/^(service|restart)$$'

CHAOS_FOR  ?= 10m
CHAOS_SEED ?= 0

chaos-capture:
	$(GO) test ./test/chaos -count=1 -v -timeout 60m -run 'TestChaos$$' -chaos.clocks -chaos.for $(CHAOS_FOR) -chaos.seed $(CHAOS_SEED) -chaos.slack 0s $(CHAOS_FLAGS)
