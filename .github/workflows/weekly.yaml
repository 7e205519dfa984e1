# The long checks.
name: weekly

on:
  schedule:
    - cron: "17 3 * * 1"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  long:
    name: ${{ matrix.command }}
    strategy:
      fail-fast: false
      matrix:
        command:
          - make sim LIMPET_SIM_SEED=random
          - make sim-seeds SEED=random SEEDS=100 TWICE=1
          - make mutations
          - make fuzz
          - make govulncheck
          - make faults FOR=30m
    uses: ./.github/workflows/make.yaml
    with:
      command: ${{ matrix.command }}
      minutes: 240
