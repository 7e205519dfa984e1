# What all code must pass: go vet, and staticcheck with its own defaults.
# The linters and their settings equal those of .golangci.yaml, so that both runs share one analysis.
version: "2"

run:
  build-tags: [integration, e2e]
  allow-parallel-runners: true
  relative-path-mode: wd

linters:
  default: standard
  exclusions:
    generated: disable
    rules:
      - { path: '\.go$', linters: [errcheck, ineffassign] }
      - { linters: [staticcheck], text: ^(QF|ST1023) }
      - { path: ^internal/base/state/schema/json_test\.go$, text: ^SA5008 } # tests malformed tags

issues:
  max-issues-per-linter: 0
  max-same-issues: 0
