format: 1
bundle: |
  node: {state: sda}
  networks: [{name: lan}]

  vms:
    - {name: demo, memory: 8M, kernel: talk, debug-exit: true}
node: |
  node: {state: sda}
  networks: [{name: lan}]
  vms:
  - {name: demo, memory: 8M, kernel: talk, debug-exit: true}
  - name: web
    memory: 8M
    kernel: talk
    nics: [{network: lan}]
