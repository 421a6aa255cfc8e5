pool-secrets: "e30="
bundle: |2+
  node: {state: sda}
  vms: [{name: demo, memory: 8M, kernel: talk, autostart: false}]
node: |2+
  node: {state: sda}
  vms:
  - {name: demo, memory: 8M, kernel: talk, autostart: false}
  - name: web
    memory: 8M
    kernel: talk
    autostart: false
tables: |2-
  pvTv2whBxuCZBQTt7whLBm/TM1mWtbihVlXIJmrdjBqWWw==
format: 1
seal: sda/726928bbc1fcbacdac9c0fef13bab69d
inventory:
  disks:
  - name: sda
    id: serial-kept
    index: 0
    count: 1
transfers:
- vm: db
  stage: unprotecting
  receipt: 77
  version: 2
  epoch: 5
level: 4
