# Twelve guests of 512 MiB on a node of 2 GiB (make run GUEST=many). Each fills its
# /tmp; the page shows where their memory goes.
node:
  name: demo
  state: nvme1n1
  swap:
    device: nvme0n1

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
  - {name: guest01, memory: 512M, memory-min: 64M, memory-group: web, kernel: vmlinuz-cloud, initrd: initramfs-demo.cpio, cmdline: console=ttyS0 quiet cryptomgr.notests COPIES=12, nics: [{network: lan}], start-delay: 10s}
  - {name: guest02, memory: 512M, memory-min: 64M, memory-group: web, kernel: vmlinuz-cloud, initrd: initramfs-demo.cpio, cmdline: console=ttyS0 quiet cryptomgr.notests COPIES=12, nics: [{network: lan}], start-delay: 10s}
  - {name: guest03, memory: 512M, memory-min: 64M, memory-group: web, kernel: vmlinuz-cloud, initrd: initramfs-demo.cpio, cmdline: console=ttyS0 quiet cryptomgr.notests COPIES=12, nics: [{network: lan}], start-delay: 10s}
  - {name: guest04, memory: 512M, memory-min: 64M, memory-group: web, kernel: vmlinuz-cloud, initrd: initramfs-demo.cpio, cmdline: console=ttyS0 quiet cryptomgr.notests COPIES=12, nics: [{network: lan}], start-delay: 10s}
  - {name: guest05, memory: 512M, memory-min: 64M, memory-group: web, kernel: vmlinuz-cloud, initrd: initramfs-demo.cpio, cmdline: console=ttyS0 quiet cryptomgr.notests COPIES=12, nics: [{network: lan}], start-delay: 10s}
  - {name: guest06, memory: 512M, memory-min: 64M, memory-group: web, kernel: vmlinuz-cloud, initrd: initramfs-demo.cpio, cmdline: console=ttyS0 quiet cryptomgr.notests COPIES=12, nics: [{network: lan}], start-delay: 10s}
  - {name: guest07, memory: 512M, memory-min: 64M, memory-group: web, kernel: vmlinuz-cloud, initrd: initramfs-demo.cpio, cmdline: console=ttyS0 quiet cryptomgr.notests COPIES=12, nics: [{network: lan}], start-delay: 10s}
  - {name: guest08, memory: 512M, memory-min: 64M, memory-group: web, kernel: vmlinuz-cloud, initrd: initramfs-demo.cpio, cmdline: console=ttyS0 quiet cryptomgr.notests COPIES=12, nics: [{network: lan}], start-delay: 10s}
  - {name: guest09, memory: 512M, memory-min: 64M, kernel: vmlinuz-cloud, initrd: initramfs-demo.cpio, cmdline: console=ttyS0 quiet cryptomgr.notests COPIES=12, nics: [{network: lan}], start-delay: 10s}
  - {name: guest10, memory: 512M, memory-min: 64M, kernel: vmlinuz-cloud, initrd: initramfs-demo.cpio, cmdline: console=ttyS0 quiet cryptomgr.notests COPIES=12, nics: [{network: lan}], start-delay: 10s}
  - {name: guest11, memory: 512M, memory-min: 64M, kernel: vmlinuz-cloud, initrd: initramfs-demo.cpio, cmdline: console=ttyS0 quiet cryptomgr.notests COPIES=12, nics: [{network: lan}], start-delay: 10s}
  - {name: guest12, memory: 512M, memory-min: 64M, kernel: vmlinuz-cloud, initrd: initramfs-demo.cpio, cmdline: console=ttyS0 quiet cryptomgr.notests COPIES=12, nics: [{network: lan}], start-delay: 10s}
