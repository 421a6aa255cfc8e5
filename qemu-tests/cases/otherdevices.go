package cases

import (
	"slices"
	"strings"

	qt "ringo/qemu-tests"
)

// otherDevicesInit loads drivers, and then starts the tests' own init. That expects its disk as /dev/vda.
const otherDevicesInit = `#!/bin/busybox sh
for module in MODULES; do /bin/busybox insmod /$module.ko; done
/bin/busybox mkdir -p /dev
/bin/busybox mount -t devtmpfs none /dev
/bin/busybox ln -s sda /dev/vda
/bin/busybox umount /dev
exec /init
`

// otherDevicesOption is what the kernel's command line needs for otherDevicesLinux.
const otherDevicesOption = "rdinit=/bin/drivers"

// scsiModules returns the modules for disks behind both SCSI controllers, each after its dependencies.
func scsiModules() []string {
	return slices.Concat(virtioPCIModules(), []string{
		"crypto/crct10dif_common", "crypto/crct10dif_generic", "lib/crc-t10dif",
		"lib/crc64", "crypto/crc64_rocksoft_generic", "lib/crc64-rocksoft", "block/t10-pi",
		"drivers/scsi/scsi_common", "drivers/scsi/scsi_mod", "drivers/scsi/sd_mod", "drivers/scsi/virtio_scsi", "drivers/scsi/vmw_pvscsi",
	})
}

// otherDevicesLinux returns the files of the tests' Linux for a VM with a SCSI disk and a vmxnet3.
func otherDevicesLinux() map[string]qt.Source {
	files := map[string]qt.Source{"bin/busybox": system("bin/busybox")}
	modules := addModules(files, append(scsiModules(), "drivers/net/vmxnet3/vmxnet3")...)
	files["bin/drivers"] = qt.Text(strings.ReplaceAll(otherDevicesInit, "MODULES", modules))
	files["init"] = qt.Text("") // the second archive replaces it
	initramfs := madeOnce(initramfsOf(files))
	initramfs.Then = &qt.Source{Build: "cache/initramfs-test.cpio"}
	return map[string]qt.Source{"vmlinuz": system("boot/vmlinuz-*"), "initramfs": initramfs}
}
