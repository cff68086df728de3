# "make bench NAME=days" runs bench.days. FLAGS adds flags of that benchmark.

# Comparisons with Karpenter alone.

# The interruptions and the price from one window to the end of the next (up to two hours for each of six seeds).
bench.price = ./test/comparisons/platform -bench Days -days.contest=four
# The same for two days and one seed.
bench.price-short = ./test/comparisons/platform -bench Days -days.contest=short
# The price of workloads that were installed at a peak; FLAGS=-charts.file=PATH names them (an hour).
bench.charts = ./test/comparisons/platform -bench Charts
# The same as bench.price for a week, with an expiry and a new image.
bench.days = ./test/comparisons/platform -bench Days $(PLATFORM_FLAGS)
# Ordinary clusters, with the commands of the README (an hour).
bench.platform = ./test/comparisons/platform -bench Platform $(PLATFORM_FLAGS)
# Random clusters (40 minutes).
bench.twins = ./test/comparisons/twins -bench Twins $(TWINS_FLAGS)
# 40 nodes with a paced drain (25 minutes).
bench.large-pool = ./test/comparisons/pools -bench LargePool
# New nodes that are slow, dead, or taken by other pods (ten minutes).
bench.adverse-pools = ./test/comparisons/pools -bench AdversePools

# Drawn cases.

# 40 drains with and without gentleDrains (ten minutes).
bench.drains = ./test/cases -bench Drains $(DRAINS_FLAGS)
# 40 pools with a workload that cannot start again, and 40 healthy ones (40 minutes).
bench.outage = ./test/cases -bench Outage $(OUTAGE_FLAGS)
# What "tasuki plan" says about 300 workloads, beside what Karpenter does to them. It needs two idle cores (an hour).
bench.verdict = ./test/comparisons/verdict -bench Verdict

# Real kubelets. These need root.

# What the clients of nginx, etcd, PostgreSQL and Valkey see, with tasuki and without (two hours). It keeps each result in bin/real.
bench.real = ./test/real -v -bench Real
# prePull with a slow registry.
bench.prepull = ./test/journey -v -bench PrePull
# How soon a pod that exits at once frees its room (three minutes).
bench.stop = ./test/journey -bench Stop

# Size and speed.

# The controller and the commands in large clusters (35 minutes).
bench.scale = ./test/scale -bench . $(SCALE_FLAGS)
# Each command in a small and a large cluster, and tasuki init beside the reading of its file (two minutes).
bench.commands = ./cmd/tasuki -bench 'Commands|Init'
# The memory and processor time of an agent with a thousand idle addresses on a simulated AWS (ten minutes). Use an idle machine.
bench.agent = ./test/chaos -bench Idle
# Their takeover from a dead host, which needs one request per NIC.
bench.seize = ./test/chaos -bench Seize
# The takeover of 20 Elastic IPs or routes on a slow cloud, beside that of one (needs root; five minutes).
bench.many-addresses = ./test/vpc -bench ManyAddresses
# The gap of one Elastic IP while EC2 throttles half of all calls, beside that in an idle account (needs root; seven minutes).
bench.throttling = ./test/vpc -bench Throttling
# Gaps and needless moves, beside keepalived (needs root; 36 minutes).
bench.failover = ./test/vpc -bench Failover -failover.rounds 9
# For how long the two pools of a service are apart, beside a sync group of keepalived (needs root; two minutes).
bench.service = ./test/vpc -v -bench ServiceApart -failover.rounds 3

BENCH = $(SETTINGS) $(CHECK_SKIPS) $(GO) test -vet=off -run '^$$' -benchtime 1x -timeout 0
BENCHMARKS = $(sort $(patsubst bench.%,%,$(filter bench.%,$(.VARIABLES))))

# These measure memory.
bench-scale bench-agent test-benchmarks long-benchmarks: SETTINGS = $(AS_SHIPPED)

bench-%:
	$(BENCH) $(or $(bench.$*),$(error there is no benchmark "$*": choose from $(BENCHMARKS))) $(FLAGS)

# This shows that the benchmarks still run.
test-benchmarks:
	$(BENCH) -short -bench . -p 1 ./api/... ./cmd/... ./internal/... ./test/scale
