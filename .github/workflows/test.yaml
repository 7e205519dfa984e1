# make test, and each further suite of make test-all as a job of its own.
name: test

on:
  push:
    branches: [main]
  pull_request:

permissions:
  contents: read

concurrency:
  group: ${{ github.workflow }}-${{ github.ref }}
  cancel-in-progress: true

jobs:
  test:
    uses: ./.github/workflows/make.yaml
    with:
      command: make test

  newest-go:
    uses: ./.github/workflows/make.yaml
    with:
      command: make test-unit
      go: stable

  govulncheck:
    uses: ./.github/workflows/make.yaml
    with:
      command: make govulncheck
      go: stable

  wine:
    uses: ./.github/workflows/make.yaml
    with:
      command: make test-wine

  pages:
    uses: ./.github/workflows/make.yaml
    with:
      command: make test-pages
      minutes: 45

  chart:
    uses: ./.github/workflows/make.yaml
    with:
      command: go -C release test .

  rest:
    name: ${{ matrix.suite }}
    strategy:
      fail-fast: false
      matrix:
        suite: [replay, long, lint, docs, e2e, realtime, operations, csharp, godot, sim-redis, valkey, network, portable, browser, firefox-webkit, bench, hostile, race, systems, mutations, sim, fuzz]
    uses: ./.github/workflows/make.yaml
    with:
      command: KILLS=20 test/summarize ${{ matrix.suite }} # only the engines' suites read KILLS
      minutes: 45
      debian: ${{ matrix.suite == 'valkey' && 'trixie' || 'bookworm' }} # Debian 12 has no Valkey
      micromamba: ${{ matrix.suite == 'e2e' || matrix.suite == 'operations' || matrix.suite == 'csharp' }} # its rclone is no S3 server, and it has no .NET

  # This job has never been run: the project has had no Windows or macOS machine. Until it has passed,
  # its failure does not fail the workflow.
  native:
    name: workflow on ${{ matrix.os }} (unproven)
    strategy:
      fail-fast: false
      matrix:
        os: [windows-latest, macos-latest]
    runs-on: ${{ matrix.os }}
    continue-on-error: true
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: actions/setup-go@v6
        with:
          go-version-file: go.mod
      - run: go test -tags=e2e -v -timeout=25m ./test/e2e/workflow
