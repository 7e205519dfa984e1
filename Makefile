# test/README.md describes the tests and their build tags.

SHELL = /bin/bash
.NOTPARALLEL:

# Tests run admin commands, which must not reach the cluster of your current context.
export LIMPET_CONFIG_DIR = /dev/null

# .ci/setup.sh unpacks missing programs here.
CACHE = $(or $(XDG_CACHE_HOME),$(HOME)/.cache)/limpet-tests
export PATH := $(PATH):/usr/sbin:/sbin:$(CACHE)/bin
export PYTHONPATH := $(if $(PYTHONPATH),$(PYTHONPATH):)$(CACHE)/debian/usr/lib/python3/dist-packages

# The settings of a developer's own cluster must not reach the tests either.
TEST_VARIABLES = LIMPET_CONFIG_DIR LIMPET_SIM_% LIMPET_CHROMIUM LIMPET_E2E_LOGS LIMPET_HOSTILE LIMPET_SHOTS LIMPET_SOAK
unexport $(filter-out $(TEST_VARIABLES),$(filter LIMPET_%,$(.VARIABLES)))

# Folders may have the names of these targets.
.PHONY: build docs release snapshot test

help:
	@echo "make build          build the three programs into bin/"
	@echo "make docs           build the manual's site into tmp/site, and check its links"
	@echo "make recording      record the README's animation; needs img2webp"
	@echo "make test           the main suites, go and js; any one suite: make test-NAME"
	@echo "make test-all       all suites of test/suites.txt"
	@echo "make lint           gofmt, golangci-lint, actionlint, ESLint and the TypeScript compiler"
	@echo "make govulncheck    check the dependencies for known vulnerabilities; needs the Internet"
	@echo "make test-arm       the arm64 build under QEMU: the code that depends on the processor, and a game"
	@echo "make test-wine      the Windows build under Wine: play a game, reload it and kill a host"
	@echo "make test-pages     pages from npm's starters and engines, under limpet dev and after limpet build"
	@echo "make test-csharp    the C# client on .NET and Mono; make test-godot: the Godot addon"
	@echo "make soak           the long tests: an hour or more"
	@echo "make sim-seed       replay the simulation's SEED, and print the hash of its trace; DEBUG=1 adds debug logs"
	@echo "make sim-seeds      as many SEEDS as given, from SEED on; TWICE=1 checks that each replays"
	@echo "make sim-cover      the statement coverage of the simulation's scripts and its fixed seeds, or SEEDS from SEED on"
	@echo "make scale          measure 100 simulated hosts beside 10, and 24 real hosts on 20 Redis shards"
	@echo "make sim-coins      1,000 simulated rooms that exchange a million messages under all faults"
	@echo "make sim            the cluster, then the directory, for LIMPET_SIM_HOURS (default 100) simulated hours each"
	@echo "make faults         inject faults into a real cluster for FOR (default 60s) from SEED (default: random), and check it"
	@echo "make power-cuts     crashes and power cuts under fifty players, on a file system in a loop device; needs root"
	@echo "make mutations      apply each mutation and check that a test catches it"
	@echo "make hostile        the attackers of test-hostile, each for LIMPET_HOSTILE (default 30s)"
	@echo "make console-states screenshots of the console for broken clusters and bad builds, in tmp/console-states"
	@echo "make deploys        ship eleven bad and five good builds of the world template to real servers; DEPLOYS=NAME for one"
	@echo "make newgame        follow a new user's steps: install limpet, create games, and play them"
	@echo "make fuzz           every fuzz target for FUZZTIME (default 60s)"
	@echo "make fuzz-long      every fuzz target for FUZZ_CPU seconds of CPU time (default 600)"
	@echo "make bench-smoke    the benchmark's regression gates; go run ./bench runs the full benchmark"
	@echo "make release        build a release into dist/, from a tagged commit"
	@echo "make snapshot       the same from the working tree; PLATFORMS=linux/amd64 for one platform"
	@echo "make release-check  build a release, install it on a fresh machine by the manual, and play there"
	@echo "make install-check  follow the deployment tutorial on two machines with a real systemd"
	@echo "make manifests      generate deploy/kubernetes from the chart in deploy/helm"
	@echo "make test-kubernetes run the chart on a real cluster while bots trade; needs root, and is not part of test-all"
	@echo "make fmt            format the code"
	@echo "make setup          provide the programs that make test-all needs"

build:
	CGO_ENABLED=0 go build -trimpath -o bin/ ./cmd/limpet ./cmd/gatewayd ./cmd/roomd

SITE_PACKAGES = tools/site/node_modules/.package-lock.json
$(SITE_PACKAGES): tools/site/package-lock.json
	npm ci --prefix tools/site --ignore-scripts --loglevel=error
	touch $@

docs: $(SITE_PACKAGES)
	npm run --prefix tools/site build

recording: build setup-browser
	node web/test/record.mjs bin/limpet docs/images/failover.webp

# test/suites.txt lists the suites, and test/suite has their commands.
test:
	@test/summarize quick

test-all:
	@test/summarize

test-%:
	@test/suite $*

lint: test-lint

goflags:
	@test/goflags

bench-smoke: test-bench

soak: setup
	test/soak

govulncheck:
	go tool -modfile=tools/audit/go.mod govulncheck ./...

power-cuts:
	go test -tags=e2e -v -count=1 -exec 'unshare --mount' ./test/e2e -run '^TestCounterSurvives' -loop-device

mutations: setup
	test/mutate

fuzz:
	FUZZTIME=$${FUZZTIME:-60s} test/fuzz

fuzz-long:
	test/fuzz-long

faults: setup
	go run ./test/e2e/faults -for $${FOR:-60s} -seed $${SEED:-$$RANDOM} $(FAULTS)

# test/sim/README.md describes these targets. SEED=1 is short for LIMPET_SIM_SEED=1, and so on.
SIM_SETTINGS = $(foreach name,SEED SEEDS TWICE DEBUG,$(if $($(name)),LIMPET_SIM_$(name)='$($(name))'))
RUN_SEEDS = test/simulate -test.run='^TestSimulation$$'

sim-seed:
	$(if $(SEED),,$(error usage: make sim-seed SEED=N [DEBUG=1]))
	@$(SIM_SETTINGS) LIMPET_SIM_SEEDS= LIMPET_SIM_HOURS= $(RUN_SEEDS)

sim-seeds:
	$(if $(SEEDS),,$(error usage: make sim-seeds SEEDS=COUNT [SEED=FIRST] [TWICE=1]))
	@$(SIM_SETTINGS) $(RUN_SEEDS) -test.v

sim-cover:
	@$(SIM_SETTINGS) test/simulate -cover -test.v -test.run='^Test(Simulation$$|SQLite$$|Scripted)'

sim-coins:
	LIMPET_SIM_LARGE=1 LIMPET_SIM_WORKLOADS=coins LIMPET_SIM_FAULTS=all LIMPET_SIM_HOSTS=3 LIMPET_SIM_STORE=memory \
		LIMPET_SIM_SEED=$${LIMPET_SIM_SEED:-random} $(SIM_SETTINGS) $(RUN_SEEDS) -test.v

scale: setup
	status=0; go test -v -count=1 -timeout=2h ./test/sim -run '^TestScale$$' -scale 100 || status=1; \
		go test -v -count=1 -timeout=30m -tags=e2e ./test/e2e/shards -hosts 24 -shards 20 -rollbacks 20 -machines && exit $$status

sim:
	LIMPET_SIM_HOURS=$${LIMPET_SIM_HOURS:-100} $(SIM_SETTINGS) test/simulate -test.v
	LIMPET_SIM_HOURS=$${LIMPET_SIM_HOURS:-100} SIM_TIMEOUT=0 test/sim-directory

hostile: setup
	LIMPET_HOSTILE=$${LIMPET_HOSTILE:-30s} go test -tags=e2e -v -count=1 -timeout=40m ./test/e2e/hostile

newgame: setup
	test/newgame

console-states: setup
	go run ./test/e2e/console

deploys:
	go run ./test/e2e/deploys $(DEPLOYS)

release:
	rm -rf dist
	cd release && go run .

snapshot:
	rm -rf dist
	cd release && go run . -snapshot $(if $(PLATFORMS),-platforms $(PLATFORMS))

release-check:
	test/release-check

install-check: setup
	test/install-check

test-kubernetes:
	test/kubernetes/run

manifests:
	cd release && go run . -manifests

fmt:
	gofmt -w $$(git ls-files --cached --others --exclude-standard '*.go')

setup:
	@.ci/setup.sh

setup-%:
	@.ci/setup.sh $*
