# The standard linters, for code that is newer than this check. Git's history must be present.
# tools/golangci-all.yaml has the checks that apply to all code.
version: "2"

run:
  build-tags: [integration, e2e]
  allow-parallel-runners: true

linters:
  default: standard
  exclusions:
    presets: [std-error-handling]
    rules:

issues:
  new-from-rev: 9263de48
  max-issues-per-linter: 0
  max-same-issues: 0
