name: Bug report
description: Something does not work as documented.
labels: [bug]
body:
  - type: textarea
    id: behavior
    attributes:
      label: What happened, and what did you expect?
    validations:
      required: true
  - type: textarea
    id: steps
    attributes:
      label: Steps to reproduce
      description: A small room with a roomtest test, or commands against limpet dev, is ideal.
    validations:
      required: true
  - type: input
    id: version
    attributes:
      label: Version
      description: The output of limpet --version.
    validations:
      required: true
  - type: input
    id: environment
    attributes:
      label: Environment
      description: Operating system, store (Redis, Sentinel, SQLite), number of nodes, client and browser.
  - type: textarea
    id: logs
    attributes:
      label: Logs
      description: Relevant log lines, and the output of limpet ps or limpet room. Remove tokens and secrets.
      render: text
