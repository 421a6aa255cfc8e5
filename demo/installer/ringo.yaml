# A VM that installs itself from an ISO, on its screen in the page (make run GUEST=installer).
node:
  name: demo
  state: nvme1n1

networks:
  - name: lan
    uplinks: [eth0]
    addresses: 10.0.2.100/24
    gateway: 10.0.2.2
    dns: 10.0.2.3

pools:
  - name: main
    device: nvme2n1

vms:
  - name: desk
    memory: 384M
    firmware: uefi
    disks:
      - device: nvme0n1
        bus: sata
    cdroms:
      - image: installer.iso
    nics:
      - network: lan
