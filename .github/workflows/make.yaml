# Runs one command on Debian, with Go and Node.
name: make

on:
  workflow_call:
    inputs:
      command:
        type: string
        required: true
      minutes:
        type: number
        default: 30
      go:
        description: a version of Go, or stable; that of go.mod if empty
        type: string
        default: ""
      debian:
        description: the code name of a Debian release
        type: string
        default: bookworm
      micromamba:
        description: whether the command needs programs from conda-forge
        type: boolean
        default: false

permissions:
  contents: read

jobs:
  run:
    runs-on: ubuntu-latest
    timeout-minutes: ${{ inputs.minutes }}
    container:
      image: node:26-${{ inputs.debian }}
      options: --init --privileged --shm-size=2g # tests create namespaces and mount file systems
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0 # the linter and the tests of upgrades read the history
          persist-credentials: false
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - uses: actions/setup-go@v6
        with:
          go-version: ${{ inputs.go }}
          go-version-file: ${{ inputs.go == '' && 'go.mod' || '' }}
          cache-dependency-path: "**/go.sum"
      - if: inputs.micromamba
        uses: mamba-org/setup-micromamba@v2
        with:
          init-shell: none
      - name: ${{ inputs.command }}
        run: bash -c "$COMMAND"
        env:
          COMMAND: ${{ inputs.command }}
      - name: Keep the histories of failed simulations
        if: failure()
        uses: actions/upload-artifact@v4
        with:
          name: histories-${{ hashFiles('tmp/sim/*.log') }}
          path: tmp/sim/*.log
          if-no-files-found: ignore
