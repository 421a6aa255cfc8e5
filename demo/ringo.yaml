# The demonstration: a Linux guest with a disk, a web server, and a shell on its
# console and its screen. docs/reference/bundle.md describes every key.
node:
  name: demo
  state: nvme1n1
  console:
    escape: "^]"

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
  - name: demo
    machine: ringo-4
    memory: 256M
    vcpus: 2
    kernel: vmlinuz-cloud
    initrd: initramfs-demo.cpio
    cmdline: console=ttyS0 quiet cryptomgr.notests # the self-tests of ciphers take seconds in an emulator
    on-crash: keep
    disks:
      - volume: main/demo # ringoctl try makes it
    nics:
      - network: lan
