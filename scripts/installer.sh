#!/bin/sh
# Makes an installer ISO from Debian's packages, which boots by UEFI and by BIOS.
#
# usage: scripts/installer.sh FOLDER
#
# FOLDER has the packages in systems/ (scripts/install.sh systems), and gets installer.iso. The
# system on it is Debian's kernel and BusyBox; demo/installer/init installs that on the first
# disk, with XFS as its root and by Debian's grub-install.
set -eu

[ $# = 1 ] || { echo "usage: scripts/installer.sh FOLDER" >&2; exit 2; }
from=$(realpath "$1")/systems
PATH=$PATH:/usr/sbin:/sbin
MODULES="ahci sd_mod sr_mod isofs nvme virtio_pci virtio_blk virtio_net e1000e xfs crc32c_generic vfat nls_cp437 nls_ascii efivarfs
	xhci_pci usbhid hid_generic evdev psmouse"

tmp=$(mktemp -d)
trap 'rm -rf "$tmp"' EXIT
root=$tmp/root
version=$(ls "$from/lib/modules")
mkdir -p "$root/bin" "$root/lib/modules/$version" "$root/usr/lib/grub" "$tmp/cd/boot/grub"
cp "$(dirname "$0")/../demo/installer/init" "$root"
cp "$from/bin/busybox" "$root/bin"

for program in sbin/mkfs.xfs sbin/mkfs.fat sbin/sfdisk usr/sbin/grub-install bin/efibootmgr; do
	cp "$from/$program" "$root/bin"
	LD_LIBRARY_PATH=$from/lib/x86_64-linux-gnu:$from/usr/lib/x86_64-linux-gnu ldd "$from/$program" >"$tmp/libraries"
	! grep 'not found' "$tmp/libraries" >&2 || exit 1
	# shellcheck disable=SC2046 # a list
	cp -L $(grep -o '/[^ ]*' "$tmp/libraries") "$root/lib"
done
ln -s lib "$root/lib64"
cp -r /usr/lib/grub/i386-pc /usr/lib/grub/x86_64-efi "$root/usr/lib/grub"
rm -rf "$root/usr/lib/grub/x86_64-efi/monolithic"

depmod -b "$from" "$version"
for module in $MODULES; do
	modprobe -d "$from" -S "$version" --show-depends "$module"
done | awk '$1 == "insmod" && !seen[$2]++ { print $2 }' | while read -r file; do
	cp "$file" "$root/lib/modules"
	basename "$file" >>"$root/lib/modules/order"
done

# Not compressed: an emulated guest reads faster than it unpacks.
(cd "$root" && find . | cpio --quiet -o -H newc -R 0:0) >"$tmp/cd/boot/initrd"
cp "$from/boot/vmlinuz-$version" "$tmp/cd/boot/vmlinuz"
cat >"$tmp/cd/boot/grub/grub.cfg" <<END
insmod all_video
linux /boot/vmlinuz console=ttyS0 console=tty0 quiet cryptomgr.notests
initrd /boot/initrd
boot
END
grub-mkrescue --fonts= --locales= --themes= -o "$1/installer.new" "$tmp/cd" 2>"$tmp/log" || { cat "$tmp/log" >&2; exit 1; }
mv "$1/installer.new" "$1/installer.iso"
