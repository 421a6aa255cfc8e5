# The demonstration on a machine whose disks and NICs are left alone: the
# CD of "make iso", and Bochs.
node:
  name: demo
  console:
    escape: "^]"

vms:
  - name: demo
    memory: 256M
    vcpus: 2
    kernel: vmlinuz-cloud
    initrd: initramfs-demo.cpio
    cmdline: console=ttyS0 quiet cryptomgr.notests # the self-tests of ciphers take seconds in an emulator
    on-crash: keep
