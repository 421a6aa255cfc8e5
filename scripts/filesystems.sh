#!/bin/sh
# Makes the two disks from which the emulator case restores files. Linux writes them in QEMU with Debian's tools, and
# loses its power while they are mounted. qemu-tests/cases/testdata/filesystems-init says what they hold.
#
# usage: scripts/filesystems.sh FOLDER
#
# FOLDER has the packages in drivers/ and fs-tools/ (scripts/install.sh drivers fs-tools). FOLDER/filesystems gets
# disk0.raw, disk1.raw, and "sums": the SHA-256 of each file, as that Linux has read it.
set -eu

[ $# = 1 ] || { echo "usage: scripts/filesystems.sh FOLDER" >&2; exit 2; }
cache=$(realpath "$1")
PATH=$PATH:/usr/sbin:/sbin
MODULES="crc32c_generic virtio_blk ext4 xfs btrfs vfat nls_cp437 nls_ascii dm_thin_pool"
PROGRAMS="busybox sfdisk mke2fs mkfs.xfs mkfs.btrfs btrfs mkntfs ntfs-3g setfattr mkfs.fat lvm cryptsetup"

work=$cache/filesystems.new
root=$work/root
rm -rf "$work"
mkdir -p "$root/bin" "$root/lib" "$root/modules" "$root/etc"
ln -s lib "$root/lib64"
cp "$(dirname "$0")/../qemu-tests/cases/testdata/filesystems-init" "$root/init"

# What this machine has installed was not unpacked.
tools=$cache/fs-tools
for program in $PROGRAMS; do
	cp "$(PATH=$tools/sbin:$tools/bin:$tools/usr/sbin:$tools/usr/bin:$PATH command -v "$program")" "$root/bin"
done
LD_LIBRARY_PATH=$tools/lib/x86_64-linux-gnu:$tools/usr/lib/x86_64-linux-gnu ldd "$root"/bin/* >"$work/libraries"
! grep 'not found' "$work/libraries" >&2 || exit 1
# shellcheck disable=SC2046 # a list
cp -L $(grep '^\s' "$work/libraries" | grep -o '/[^ ]*' | sort -u) "$root/lib"

version=$(ls "$cache/drivers/lib/modules")
for module in $MODULES; do
	modprobe -d "$cache/drivers" -S "$version" -C /dev/null --show-depends "$module"
done | awk '$1 == "insmod" && !seen[$2]++ { print $2 }' | while read -r file; do
	name=$(basename "$file" .xz)
	xz -dc "$file" >"$root/modules/$name"
	echo "$name" >>"$root/modules/order"
done
(cd "$root" && find . | cpio --quiet -o -H newc -R 0:0) >"$work/initrd"

truncate -s 100G "$work/disk0.raw"
truncate -s 2G "$work/disk1.raw"
timeout 1800 qemu-system-x86_64 -accel tcg -cpu qemu64 -m 1G -nodefaults -display none -no-reboot \
	-serial "file:$work/console" -serial "file:$work/sums" \
	-kernel "$cache/drivers/boot/vmlinuz-$version" -initrd "$work/initrd" -append "console=ttyS0 quiet panic=-1 cryptomgr.notests mitigations=off" \
	-drive "if=virtio,format=raw,cache=unsafe,discard=unmap,detect-zeroes=unmap,file=$work/disk0.raw" \
	-drive "if=virtio,format=raw,cache=unsafe,discard=unmap,detect-zeroes=unmap,file=$work/disk1.raw"
grep -q '^FILESYSTEMS-DONE' "$work/console" || { echo "filesystems: error: the guest has failed; see $work/console" >&2; exit 1; }

rm -r "$root" "$work/initrd" "$work/libraries"
rm -rf "$cache/filesystems"
mv "$work" "$cache/filesystems"
