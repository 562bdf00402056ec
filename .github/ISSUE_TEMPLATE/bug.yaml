name: Bug report
description: Report a fault of kelp. Report a vulnerability privately, as SECURITY.md says.
body:
  - type: textarea
    id: problem
    attributes:
      label: What happened
      description: Your commands, their output, and what you expected.
    validations: {required: true}
  - type: textarea
    id: version
    attributes:
      label: Version and system
      description: The output of `kelp version`, your Linux distribution, and the numbers of servers and agents.
    validations: {required: true}
  - type: textarea
    id: bundle
    attributes:
      label: Support bundle
      description: >-
        Attach a support bundle (see docs/troubleshoot.md), or the output of `kelp doctor`.
        Read it first, because this issue is public. Never attach tokens, keys or snapshots.
