#!/bin/sh
# Makes three guests of other hypervisors, once. Each is Debian 13, set up in QEMU on the devices that its source gives it.
#
# usage: scripts/elsewhere.sh FOLDER
#
# FOLDER/elsewhere gets a folder for each guest, with its disks and its report: what the guest has seen at its source. The
# five disks are the system, a file system that is mounted by the disk's name, one that is mounted by its ID, a physical
# volume of LVM, and a disk for destructive tests. Needs root or sudo, as scripts/debian.sh does.
set -eu

[ $# = 1 ] || { echo "usage: scripts/elsewhere.sh FOLDER" >&2; exit 2; }
# shellcheck source=scripts/debootstrap.sh
. "$(dirname "$0")/debootstrap.sh"

PACKAGES=systemd-sysv,udev,kmod,dracut-core,linux-image-amd64,lvm2,e2fsprogs,dosfstools,busybox,sg3-utils,libiscsi-bin
PACKAGES=$PACKAGES,grub2-common,grub-efi-amd64-bin,grub-pc-bin,efibootmgr
FILES=$(dirname "$0")/../qemu-tests/cases/testdata/elsewhere
ROOT_START=34 ROOT_SIZE=640 # MiB
CMDLINE="root=LABEL=root rw console=ttyS0 quiet cryptomgr.notests"
work=$out/elsewhere.new

# make_system leaves system.raw, and the kernel and initial RAM disk for the first boot.
make_system() {
	bootstrap trixie $PACKAGES "$out/elsewhere.log"
	# The tests copy the disk several times through emulated nodes.
	rm -rf "$tree"/usr/share/doc "$tree"/usr/share/locale "$tree"/usr/share/man "$tree"/usr/lib/udev/hwdb.*
	for folder in sound net/wireless drivers/gpu drivers/media drivers/net/wireless drivers/net/ethernet drivers/infiniband; do
		rm -rf "$tree"/usr/lib/modules/*/kernel/$folder
	done
	chroot "$tree" depmod "$(ls "$tree/usr/lib/modules")"
	# Linux names the disks in any order if it scans in the background, or if it finds them all before their driver.
	echo "options scsi_mod scan=sync" >"$tree/etc/modprobe.d/order.conf"
	printf 'softdep %s pre: sd_mod\n' virtio_scsi vmw_pvscsi >>"$tree/etc/modprobe.d/order.conf"
	chroot "$tree" update-initramfs -u >>"$out/elsewhere.log" 2>&1
	mv "$tree"/boot/initrd.img-* "$work/initrd"
	mv "$tree"/boot/vmlinuz-* "$tree/boot/vmlinuz"
	cp "$tree/boot/vmlinuz" "$work"

	echo "LABEL=root / ext4 defaults 0 0" >"$tree/etc/fstab"
	echo "devices { use_devicesfile = 1 }" >"$tree/etc/lvm/lvmlocal.conf"
	install -D -t "$tree/usr/local/bin" "$FILES/prepare" "$FILES/serve"
	install -D -t "$tree/var/www/cgi-bin" "$FILES/report" "$FILES/conformance"
	cat >"$tree/etc/systemd/system/elsewhere.service" <<END
[Unit]
After=systemd-networkd.service mnt-by\\x2dname.mount mnt-by\\x2did.mount mnt-lvm.mount
[Service]
ExecStart=/usr/local/bin/serve
StandardOutput=file:/dev/ttyS0
[Install]
WantedBy=multi-user.target
END
	for unit in serial-getty@ttyS0.service getty@tty1.service timers.target; do
		ln -s /dev/null "$tree/etc/systemd/system/$unit"
	done

	truncate -s $((ROOT_START + ROOT_SIZE + 1))M "$work/system.raw"
	sfdisk --quiet "$work/system.raw" <<END
label: gpt
size=1MiB, type="BIOS boot"
size=32MiB, type=uefi
size=${ROOT_SIZE}MiB, type=linux
END
	mke2fs -q -F -t ext4 -L root -d "$tree" -E offset=$((ROOT_START << 20)) "$work/system.raw" ${ROOT_SIZE}M
}

# The next three functions print QEMU's options for a source's devices.

vmware() {
	echo -machine q35 -global ICH9-LPC.acpi-pci-hotplug-with-bridge-support=off -device pvscsi
	echo -device pcie-root-port,id=port192,slot=192 -device vmxnet3,bus=port192,netdev=lan,romfile=,mac=00:50:56:0a:0b:0c
	for n in 0 1 2 3 4; do
		echo -device "scsi-hd,drive=drive-scsi$n,scsi-id=$n,vendor=VMware,device_id="
	done
}

proxmox_i440fx() {
	echo -machine pc -device pci-bridge,id=pci.3,chassis_nr=3,addr=5
	for n in 0 1 2 3 4; do
		echo -device "virtio-scsi-pci,id=scsi$n,bus=pci.3,addr=$((n + 1))"
		proxmox_disk $n scsi$n.0
	done
	echo -device virtio-net-pci,bus=pci.0,addr=0x12,netdev=lan,romfile=,mac=bc:24:11:0a:0b:0c
}

proxmox_q35() {
	echo -machine q35 -device i82801b11-bridge,id=dmi,addr=0x1e
	for n in 0 1 2 3; do
		echo -device "ioh3420,addr=0x1c.$n,multifunction=on,port=$((n + 1)),chassis=$((n + 1))"
		echo -device "pci-bridge,id=pci.$n,bus=dmi,addr=$((n + 1)),chassis_nr=$((n + 1))"
	done
	echo -device virtio-scsi-pci,id=scsi,bus=pci.0,addr=5
	for n in 0 1 2 3 4; do proxmox_disk $n scsi.0; done
	echo -device virtio-net-pci,bus=pci.0,addr=0x12,netdev=lan,romfile=,mac=bc:24:11:0a:0b:0c
}

# proxmox_disk NUMBER BUS
proxmox_disk() {
	wwn=
	[ "$1" != 3 ] || wwn=,wwn=0x5000c50015ea71ac
	echo -device "scsi-hd,bus=$2,scsi-id=0,lun=$1,drive=drive-scsi$1,device_id=drive-scsi$1$wwn"
}

# boot runs the current guest until it powers off. Its arguments are further options of QEMU.
boot() {
	for n in 0 1 2 3 4; do
		set -- "$@" -drive "if=none,id=drive-scsi$n,format=raw,cache=unsafe,discard=unmap,file=$guest/disk$n.raw"
	done
	[ "$firmware" = bios ] || set -- "$@" \
		-drive if=pflash,format=raw,readonly=on,file=/usr/share/OVMF/OVMF_CODE_4M.fd -drive "if=pflash,format=raw,file=$guest/efidisk.raw"
	# shellcheck disable=SC2046 # a list
	timeout 3600 qemu-system-x86_64 -accel tcg -cpu qemu64 -m 1G -nodefaults -display none -no-reboot -serial "file:$guest/console" \
		-smbios "type=1,serial=$serial" -netdev user,id=lan,restrict=on $($devices) "$@" || die "QEMU has failed; see $guest/console"
}

# make_guest DEVICES FIRMWARE FORMAT SERIAL
make_guest() {
	devices=$1 firmware=$2 format=$3 serial=$4 guest=$work/$1
	say "setting up the guest $1 in QEMU"
	mkdir "$guest"
	cp --sparse=always "$work/system.raw" "$guest/disk0.raw"
	truncate -s 32M "$guest/disk1.raw" "$guest/disk2.raw" "$guest/disk3.raw" "$guest/disk4.raw"
	[ "$firmware" = bios ] || cp /usr/share/OVMF/OVMF_VARS_4M.fd "$guest/efidisk.raw"
	boot -kernel "$work/vmlinuz" -initrd "$work/initrd" -append "$CMDLINE systemd.run=/usr/local/bin/prepare"
	grep -q RINGO-PREPARED "$guest/console" || die "the guest has failed; see $guest/console"
	if [ "$devices" = vmware ]; then # QEMU's firmware cannot boot from PVSCSI
		debugfs -R "dump /boot/initrd $work/own-initrd" "$guest/disk0.raw?offset=$((ROOT_START << 20))" 2>/dev/null
		boot -kernel "$work/vmlinuz" -initrd "$work/own-initrd" -append "$CMDLINE"
	else
		boot
	fi
	tr -d '\r' <"$guest/console" | sed -n 's/.*RINGO-REPORT //p' >"$guest/report"
	tr -d '\r' <"$guest/console" | sed -n 's/.*RINGO-CONFORMANCE //p' >"$guest/conformance"
	[ "$(grep -c '^mount \(.*\) \1$' "$guest/report")" = 3 ] || die "the guest does not work at its source; see $guest/console"
	for n in 0 1 2 3 4; do
		# shellcheck disable=SC2086 # it has options
		qemu-img convert -f raw -O $format "$guest/disk$n.raw" "$guest/disk$n.${format%% *}"
		rm "$guest/disk$n.raw"
	done
}

rm -rf "$work" "$out/elsewhere"
mkdir "$work"
make_system
make_guest vmware uefi "vmdk -o subformat=twoGbMaxExtentSparse" "VMware-42 1f 24 5c 7f a8 60 fa-6a f6 a4 63 51 ce d0 eb"
make_guest proxmox_i440fx bios qcow2 "Licensed 1"
make_guest proxmox_q35 uefi qcow2 "Licensed 1"
rm "$work/system.raw" "$work/vmlinuz" "$work"/*initrd
chown -R "${SUDO_UID:-0}:${SUDO_GID:-0}" "$work" "$out/elsewhere.log"
mv "$work" "$out/elsewhere"
say "made $out/elsewhere"
