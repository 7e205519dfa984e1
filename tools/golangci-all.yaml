# What all code must pass: go vet, and staticcheck with its own defaults.
version: "2"

run:
  build-tags: [integration, e2e]
  relative-path-mode: gitroot

linters:
  default: none
  enable: [govet, staticcheck, unused]
  exclusions:
    generated: disable

issues:
  max-issues-per-linter: 0
  max-same-issues: 0
