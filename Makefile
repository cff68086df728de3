# You need Go, git, make and, for the race detector, a C compiler. "make help" lists the targets.

GO    ?= go
TOOLS := $(GO) tool -modfile=tools/go.mod
HELM  := $(GO) tool -modfile=tools/helm/go.mod helm

# All commands use the same build settings, so that Go compiles each package once. Without the traces of gRPC, the linker can
# remove unused code: that saves a seventh of the memory of tasuki-agent.
export CGO_ENABLED := 0
export GOFLAGS += -tags=grpcnotrace

# A plain "go test ./..." skips the tests that need a lab. All targets run them. See test/slowtest.
export TASUKI_SLOW_TESTS := 1

.DEFAULT_GOAL := build
.PHONY: help build install simulator demo demo-addresses demo-capture demo-gateway lab lint generate verify alerts image release \
	check compile test test-small test-skipped test-only test-short test-all test-rest test-large soak test-journey test-karpenters test-aws test-race test-release test-demos test-benchmarks test-variants test-long \
	test-busy-benchmarks test-waiting-benchmarks test-failover-benchmark bench bench-outcome bench-large-pool bench-adverse-pools bench-twins bench-platform bench-days bench-drains bench-outage bench-prepull bench-scale bench-agent bench-failover bench-seize chaos-capture clean

help: ## list the targets
	@sed -n 's/^\([a-z-]*\):[^#]*## /\1\t/p' Makefile | expand -t 17

# tasuki-agent needs Linux.
COMMANDS := ./cmd/tasuki ./cmd/tasuki-controller $(if $(filter linux,$(shell $(GO) env GOOS)),./cmd/tasuki-agent)

build: ## build the commands into bin/
	GOGC=400 $(GO) build -buildvcs=auto -o bin/ $(COMMANDS)

PREFIX ?= /usr/local

install: build ## install tasuki and its kubectl plugin into $(PREFIX)/bin
	install -d $(DESTDIR)$(PREFIX)/bin
	install -m 755 bin/tasuki $(DESTDIR)$(PREFIX)/bin/tasuki
	ln -sf tasuki $(DESTDIR)$(PREFIX)/bin/kubectl-tasuki
	bin/tasuki completion kubectl > $(DESTDIR)$(PREFIX)/bin/kubectl_complete-tasuki
	chmod 755 $(DESTDIR)$(PREFIX)/bin/kubectl_complete-tasuki

simulator: ## build tasuki with the simulator in its HTML plans
	$(GO) generate ./internal/nodes/page/simulator
	$(GO) build -buildvcs=auto -o bin/ ./cmd/tasuki

# This builds the lab the first time, and shows how far it is. It compiles the packages that follow it, too.
PREPARE_LAB := @$(GO) run ./test/lab/prepare ./cmd/tasuki-controller

demo: ## replace a real Karpenter node on this machine
	$(PREPARE_LAB) ./test/demo/nodes
	$(GO) run ./test/demo/nodes

# Only the demo runs as root. Under "sudo make", Go is often not in the PATH, and root would own the built files.
AS_ROOT := $(if $(filter 0,$(shell id -u)),,-exec sudo)

demo-addresses: build ## move a floating address between two hosts, and measure what a client notices (uses sudo)
	$(GO) run $(AS_ROOT) ./test/demo/addresses bin/tasuki-agent

demo-capture: demo-addresses

demo-gateway: build ## replace real Karpenter nodes that have a floating address, and measure what a client notices (needs root)
	$(PREPARE_LAB) ./test/demo/gateway
	$(GO) run ./test/demo/gateway bin/tasuki-agent

lab: ## start a Kubernetes control plane with Karpenter and tasuki, until Ctrl-C
	$(PREPARE_LAB) ./test/lab/run
	$(GO) run ./test/lab/run

# Tests come in two sizes. Those of the LARGE packages are large, except for the SAMPLES. All other tests are small.
LARGE   := test/e2e test/trial test/gateway test/lan test/vpc test/chaos test/page test/scheduler test/journey test/cases test/twins test/platform
SAMPLES := ^TestMetricsOfARotation$$
# The SLOWEST of them begin first, so that the run does not end with one of them alone.
SLOWEST := internal/nodes/controller cmd/tasuki-agent test/compat
SMALL    = $(addprefix ./,$(SLOWEST)) $(filter-out $(addprefix %/,$(LARGE) $(SLOWEST)),$(shell $(GO) list -e ./...))

BENCHMARKED = $(sort $(dir $(shell grep -rl --include '*_test.go' '^func Benchmark' .)))

# CI sets FAIL_ON_SKIP=1. Then a skipped test fails the run, unless test/skips/allowed.yaml allows it. test-race skips on purpose.
CHECK_SKIPS := $(if $(FAIL_ON_SKIP),$(GO) run ./test/skips)

# This is go test with a summary, which names each skipped test and the reason. Tests run out of processor time long before they run out of
# memory, so they and their labs collect garbage less often.
TEST := GOGC=400 $(TOOLS) gotestsum --format standard-quiet $(if $(FAIL_ON_SKIP),--raw-command -- $(CHECK_SKIPS) -json $(GO) test,--) -vet=off -count=1 -timeout 40m

check: ## may I push this? lint, and the tests that the change can affect; BASE=COMMIT or CHANGED=FILES names another change
	@$(GO) run ./test/stages check -large '$(LARGE)' -base '$(BASE)' -changed "$$CHANGED" $(CHECK_FLAGS)

test: test-small ## run the small tests, with a real rotation and real moves of an address
	@$(TEST) -run '$(SAMPLES)' ./test/e2e
	@echo 'Left to .ci/run: the large tests in $(LARGE), the race detector, demos and the release.'

test-small:
	@$(TEST) -p 4 $(SMALL) $(SMALL_FLAGS)

# This runs the small tests that ".ci/run readme" has skipped.
test-skipped:
	@set -f; skipped=$$($(GO) run ./test/stages skipped $(LARGE)) && $(TEST) -p 4 $$skipped $(SMALL_FLAGS)

test-only: ## run some tests as CI does: make test-only ARGS='./test/e2e -run TestReadme'
	@$(TEST) $(value ARGS)

test-all: ## run all stages of .ci/run, with the programs that this machine has
	@$(GO) run ./test/stages ci

test-rest test-large: test-all # older names

# This only fills the build cache, so that no compiler takes the processors from a test that counts seconds.
compile:
	$(GO) list -test -export ./... >/dev/null
	$(GO) -C test/lab/tools list -export tool ./... >/dev/null
	GOOS=js GOARCH=wasm $(GO) list -trimpath -export ./internal/nodes/page/wasm >/dev/null
	CGO_ENABLED=1 $(GO) list -race -test -export $(RACED) >/dev/null

soak: ## send requests through rotations, consolidations, a crash and upgrades, on real kubelets (needs root; an hour)
	$(CHECK_SKIPS) $(GO) test ./test/journey -run '^$$' -bench Soak -benchtime 1x -timeout 0 $(SOAK_FLAGS)

test-journey: ## follow the manual on real kubelets (needs root)
	@$(subst standard-quiet,standard-verbose,$(TEST)) ./test/journey

# test-long adds the other packages and the UNRACED tests. They start few goroutines, or test programs that are built without the race detector.
UNRACED := ^Test(Simulation.*|DamagedBytes|ControllerJudges.*|ControllerDoesWhatThePlanSays)$$
RACED = ./cmd/tasuki-agent $(addprefix ./internal/nodes/,controller/... cluster manifest page report trial) ./internal/cli ./test/fakes/... ./test/process \
	$(filter-out %/capture,$(shell $(GO) list -e ./internal/addresses/...))

test-race:
	CGO_ENABLED=1 GOGC=400 $(GO) test -vet=off -count=1 -race -p 4 -short -skip '$(UNRACED)' -timeout 20m $(RACED)

ROOT_DEMOS := demo-gateway demo-addresses

test-demos: demo $(if $(filter 0,$(shell id -u)),$(ROOT_DEMOS))
	@test "$^" != demo || { echo "Skipped $(ROOT_DEMOS): network namespaces need root"; test -z "$(FAIL_ON_SKIP)"; }

test-benchmarks: test-busy-benchmarks test-waiting-benchmarks test-failover-benchmark

test-failover-benchmark:
	$(CHECK_SKIPS) $(GO) test -vet=off -run '^$$' -bench 'Failover/^(service|restart)$$' -benchtime 1x ./test/vpc

test-busy-benchmarks:
	$(CHECK_SKIPS) $(GO) test -vet=off -short -run '^$$' -bench . -benchtime 1x $(filter-out ./test/%,$(BENCHMARKED))

test-waiting-benchmarks:
	$(CHECK_SKIPS) $(GO) test -vet=off -short -run '^$$' -bench . -benchtime 1x ./test/scale

test-release:
	$(CHECK_SKIPS) $(GO) -C tools/release test -vet=off -count=1 -timeout 40m -v ./...

# The version of the lab lies between these two.
OLDEST_KARPENTER := v1.0.8
NEWEST_KARPENTER := v1.15.2
GENTLE_DRAINS    := TestGentleDrainInTime/(quick-successor|reservation|spot-rounds)

test-karpenters: demo ## replace a node, and drain some gently, with the newest and the oldest Karpenter
	$(GO) run ./test/demo/nodes -karpenter $(NEWEST_KARPENTER)
	$(GO) run ./test/demo/nodes -karpenter $(OLDEST_KARPENTER)
	$(TEST) ./test/cases -run '$(GENTLE_DRAINS)' -cases.karpenter $(NEWEST_KARPENTER)
	$(TEST) ./test/cases -run '$(GENTLE_DRAINS)' -cases.karpenter $(OLDEST_KARPENTER)

# A build tag keeps test/awsprovider out of all other runs: the provider takes minutes to compile.
ALL_TAGS := grpcnotrace,awsprovider

test-aws: ## follow the README with AWS's own Karpenter provider and a simulated AWS (needs root)
	@$(subst standard-quiet,standard-verbose,$(TEST)) -timeout 60m -tags $(ALL_TAGS) ./test/awsprovider

test-variants: ## run the large tests of which CI leaves out variants, whole; PACKAGES=test/e2e chooses among them
	@$(GO) run ./test/stages variants $(PACKAGES)

test-long: alerts test-variants test-demos test-karpenters test-aws test-benchmarks bench-prepull ## run each benchmark once, and the simulations, chaos and idle tests at full length
	$(TEST) -timeout 60m ./internal/nodes/controller -run 'TestSimulation$$' -sim.steps 1000000
	$(TEST) -timeout 60m ./internal/nodes/controller -run JudgesTheForecast -judge.clusters 1000
	$(TEST) -timeout 60m ./internal/nodes/controller -run JudgesItsTwin -twin.histories 1000
	$(TEST) -timeout 60m ./internal/addresses/agent -run 'TestSimulation(WithClients|OfPrices)?$$' -sim.runs 100000
	$(TEST) -timeout 60m ./internal/addresses/agent -run TestSimulationOfHistories -sim.runs 1500
	$(CHECK_SKIPS) $(GO) test -run '^$$' -bench Failover -benchtime 1x -timeout 30m ./test/vpc
	$(TEST) -timeout 60m ./test/vpc -run 'TestNoNeedlessMove|TestSlowAzure' -stable.for 10m -stable.busy -azure.write 2m
	CGO_ENABLED=1 $(TEST) -race -count=100 -timeout 60m ./internal/addresses/agent -run TestServeChainMobilityCancelsPendingDeprovisionWhenDesiredAgain
	$(TEST) -timeout 60m ./test/chaos -run 'TestChaos$$' -chaos.for 10m -chaos.clocks
	$(CHECK_SKIPS) $(GO) test -run '^$$' -bench . -benchtime 1x -timeout 20m ./test/chaos -seize.nics 2 -idle.for 15s
	$(TEST) -timeout 60m ./test/e2e -run TestIdlePoolsAreNotWrittenTo -idle.for 10m
	$(TEST) ./test/e2e -run 'TestControllerIsKilled|RandomKills' -kills.all -kills.rotations 20
	$(TEST) ./internal/addresses/journal -run TestDamagedBytes -damage.stride 1
	$(MAKE) --no-print-directory test-race UNRACED= RACED='./api/... ./cmd/... ./internal/... ./test/compat ./test/vpc'
	$(TEST) ./test/cases -run TestReports -cases.reports
	$(TEST) ./test/cases -timeout 30m -run TestProtection/image -cases.frozen 15m
	$(TEST) ./test/scheduler -scheduler.combinations 1000
	RAPID_SEED=0 RAPID_CHECKS=10000 $(TEST) -timeout 60m ./internal/nodes/rotation ./internal/nodes/explain ./internal/nodes/placeholder
	$(MAKE) --no-print-directory bench-twins bench-platform bench-days bench-drains bench-outage

test-short: ## run the tests that need no real control plane, etcd, keepalived or browser
	$(GO) test -short ./...

lint: ## run gofmt, vet, staticcheck and actionlint
	@files=$$(gofmt -l $$(git ls-files '*.go')) && test -z "$$files" || { echo "run gofmt -w on:"; echo "$$files"; exit 1; }
	$(GO) vet -tags $(ALL_TAGS) ./...
	$(TOOLS) staticcheck -tags $(ALL_TAGS) ./...
	cd tools/release && $(GO) vet ./... && "$$(cd ../.. && $(TOOLS) -n staticcheck)" ./...
	cd tools/promtool && $(GO) vet ./...
	cd test/lab/tools && $(GO) vet ./...
	$(TOOLS) actionlint

generate: ## write the generated code, manifests and reference pages
	$(TOOLS) controller-gen object paths=./api/...
	$(TOOLS) controller-gen crd paths=./api/... output:crd:dir=charts/tasuki/crds
	$(HELM) template tasuki charts/tasuki -n node-rotation-system --include-crds --set namespace.create=true > deploy/tasuki.yaml
	$(HELM) template tasuki-agent charts/tasuki -n tasuki-agent --set controller.enabled=false,agent.enabled=true,agent.configMap=tasuki-agent,agent.useKubernetes=true > deploy/agent.yaml
	$(GO) test -count=1 -short -run '^Test(Reference|Picture)' ./internal/reference ./internal/nodes/reason ./internal/nodes/controller \
		./internal/addresses/agent ./cmd/... -reference.write

verify: generate ## check that generated files are committed, modules are tidy and the chart is valid
	@git diff --exit-code -- api charts deploy docs || { echo "commit what make generate wrote"; exit 1; }
	$(GO) mod tidy -diff
	cd test/lab/tools && $(GO) mod tidy -diff
	cd tools/release && $(GO) mod tidy -diff
	$(HELM) lint --strict charts/tasuki

# The pinned promtool takes minutes to compile. So .ci/run names the older one of Debian, and test-long uses the pinned one.
PROMTOOL ?= bin/promtool

bin/promtool: tools/promtool/go.mod
	$(GO) build -modfile=$< -tags remove_all_sd -o bin/ github.com/prometheus/prometheus/cmd/promtool

alerts: $(filter bin/promtool,$(PROMTOOL)) ## check the alerts and dashboards of the chart; PROMTOOL=promtool uses an installed one
	$(PROMTOOL) check rules charts/tasuki/files/alerts.yaml charts/tasuki/files/capture-alerts.yaml
	$(PROMTOOL) test rules docs/alerts_test.yaml docs/capture-alerts_test.yaml
	cd tools/promtool && $(GO) run ./dashboards $(CURDIR)/charts/tasuki/files/rotation.json $(CURDIR)/charts/tasuki/files/capture.json

image: ## build the image without Docker and push it: make image IMAGE=registry.example.com/tasuki:0.1.0; NATIVE=1 for this machine only
	cd tools/release && $(GO) run . $(if $(NATIVE),native-image,image) '$(IMAGE)'

release: ## write the files of a release into dist/: make release VERSION=0.1.0
	cd tools/release && $(GO) run . files '$(VERSION)'

bench: ## run the benchmarks, for benchstat
	$(GO) test -short -run '^$$' -bench . -benchmem ./internal/...

bench-outcome: ## compare what workloads notice of tasuki, of Karpenter's drift and of expiry
	$(GO) test ./test/outcome -run '^$$' -bench Outcome -benchtime 1x -timeout 30m $(OUTCOME_FLAGS)

bench-large-pool: ## replace 40 nodes with a paced drain, beside Karpenter's drift (25 minutes)
	$(GO) test ./test/outcome -run '^$$' -bench LargePool -benchtime 1x -timeout 40m $(OUTCOME_FLAGS)

bench-adverse-pools: ## replace paced pools whose new nodes are slow, dead, or taken by other pods (ten minutes)
	$(GO) test ./test/outcome -run '^$$' -bench AdversePools -benchtime 1x -timeout 30m $(OUTCOME_FLAGS)

bench-twins: ## let tasuki and Karpenter's drift replace the nodes of random clusters (40 minutes)
	$(CHECK_SKIPS) $(GO) test ./test/twins -run '^$$' -bench Twins -benchtime 1x -timeout 180m $(TWINS_FLAGS)

bench-platform: ## replace the nodes of ordinary clusters with the commands of the README, and with drift (an hour)
	$(CHECK_SKIPS) $(GO) test ./test/platform -run '^$$' -bench Platform -benchtime 1x -timeout 180m $(PLATFORM_FLAGS)

bench-days: ## count the gaps and the price of a week, with tasuki and with Karpenter alone (an hour)
	$(CHECK_SKIPS) $(GO) test ./test/platform -run '^$$' -bench Days -benchtime 1x -timeout 180m $(PLATFORM_FLAGS)

bench-drains: ## drain 40 drawn nodes with and without gentleDrains, and compare every pod (ten minutes)
	$(CHECK_SKIPS) $(GO) test ./test/cases -run '^$$' -bench Drains -benchtime 1x -timeout 60m $(DRAINS_FLAGS)

bench-outage: ## rotate 40 pools that each have a workload that cannot start again, and 40 healthy ones (40 minutes)
	$(CHECK_SKIPS) $(GO) test ./test/cases -run '^$$' -bench Outage -benchtime 1x -timeout 120m $(OUTAGE_FLAGS)

bench-prepull: ## compare prePull with Karpenter's drift, on real kubelets and a slow registry (needs root)
	$(CHECK_SKIPS) $(GO) test ./test/journey -v -run '^$$' -bench PrePull -benchtime 1x -timeout 30m

bench-scale: ## measure the controller and the commands in large clusters (35 minutes)
	$(GO) test ./test/scale -run '^$$' -bench . -benchtime 1x -timeout 90m $(SCALE_FLAGS)

bench-agent: ## measure the agent with a thousand addresses (ten minutes)
	$(GO) test ./test/chaos -run '^$$' -bench Idle -benchtime 1x -timeout 30m

bench-failover: ## compare gaps and needless moves with those of keepalived (needs root; 36 minutes)
	$(GO) test ./test/vpc -run '^$$' -bench Failover -benchtime 1x -timeout 60m -failover.rounds 9

bench-seize: ## measure how fast a thousand addresses of a dead host are taken over
	$(GO) test ./test/chaos -run '^$$' -bench Seize -benchtime 1x -timeout 30m

CHAOS_FOR  ?= 10m
CHAOS_SEED ?= 0

chaos-capture: ## run three agents and an etcd cluster under random faults (needs root)
	$(GO) test ./test/chaos -count=1 -v -timeout 60m -run 'TestChaos$$' -chaos.clocks -chaos.for $(CHAOS_FOR) -chaos.seed $(CHAOS_SEED) -chaos.slack 0s $(CHAOS_FLAGS)

clean: ## remove built files
	rm -rf bin dist internal/nodes/page/simulator/assets/*wasm*
