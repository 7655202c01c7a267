name: Acceptance run
description: You have run `cargo xtask acceptance` on real Proxmox VE hosts, whether it passed or not.
body:
- type: markdown
  attributes:
    value: Issues are public. The report has your hosts' names and addresses, so read it first.
- type: textarea
  id: report
  attributes:
    label: Report
    description: Attach or paste `target/acceptance-report.md`.
  validations:
    required: true
- type: textarea
  id: hosts
  attributes:
    label: Hosts
    description: Are they virtual or physical machines? What have you changed on them since the installation?
  validations:
    required: true
