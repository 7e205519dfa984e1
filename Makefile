# Everything here needs Go; tests need Node, Redis and Chromium as well, which
# `make setup` installs on Debian.

SHELL = /bin/bash

SUITES = lint sim e2e faults redis partition browser js unit fuzz bench hostile

.PHONY: help bench-smoke build test mutations soak faults sim fuzz fuzz-long hostile newgame console-states fmt setup release snapshot manifests release-check $(addprefix test-,$(SUITES))

help:
	@echo "make build   the three programs, into bin/"
	@echo "make test    all tests: $(SUITES); one alone: make test-unit"
	@echo "make soak    the long form: an hour or more"
	@echo "make faults  break a cluster for FOR (default 60s) by SEED (default: drawn) and judge it"
	@echo "make sim     the directory under faults, for LIMPET_SIM_HOURS (default 100) virtual hours"
	@echo "make mutations   break the logic on purpose and see that tests notice"
	@echo "make hostile the attackers of test-hostile, each for LIMPET_HOSTILE (default 30s)"
	@echo "make console-states   pictures of the console before a dozen broken clusters, in tmp/console-states"
	@echo "make newgame what newcomers do: install limpet, make games, and play them"
	@echo "make fuzz    every fuzz target for FUZZTIME (default 60s)"
	@echo "make fuzz-long   every fuzz target for FUZZ_CPU seconds of processor time (default 600)"
	@echo "make bench-smoke   the benchmark's gates, briefly; go run ./bench for the whole"
	@echo "make release     the files of a release into dist/, from a commit with its tag"
	@echo "make snapshot    the same of the files as they are; PLATFORMS=linux/amd64 for one platform"
	@echo "make release-check   make a release, install it on a new machine as the manual says, and play there"
	@echo "make manifests   deploy/kubernetes from the chart in deploy/helm"
	@echo "make fmt     format the code"
	@echo "make setup   install what the tests need"

build:
	CGO_ENABLED=0 go build -trimpath -o bin/ ./cmd/...

test:
	test/run $(SUITES)

$(addprefix test-,$(SUITES)):
	test/run $(@:test-%=%)

soak: setup
	test/soak

mutations: setup
	test/mutate

bench-smoke: test-bench

fuzz:
	FUZZTIME=$${FUZZTIME:-60s} test/fuzz

fuzz-long:
	test/fuzz-long

faults: setup
	go run ./test/e2e/faults -for $${FOR:-60s} -seed $${SEED:-$$RANDOM} $(FAULTS)

sim:
	LIMPET_SIM_HOURS=$${LIMPET_SIM_HOURS:-100} test/sim-directory

hostile: setup
	LIMPET_HOSTILE=$${LIMPET_HOSTILE:-30s} test/hostile

newgame: setup
	test/newgame

console-states: setup
	test/console-states

release:
	rm -rf dist
	cd release && go run .

snapshot:
	rm -rf dist
	cd release && go run . -snapshot $(if $(PLATFORMS),-platforms $(PLATFORMS))

release-check:
	test/release-check

manifests:
	cd release && go run . -manifests

fmt:
	gofmt -w $$(git ls-files --cached --others --exclude-standard '*.go')

setup:
	.ci/setup.sh
