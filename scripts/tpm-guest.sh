#!/bin/sh
# Makes the CD of the emulator cases tpm, nodes-tpm and secure-boot-2023 from Debian's packages. It boots by
# BIOS, and under a Secure Boot that has Microsoft's certificates of 2023.
#
# usage: scripts/tpm-guest.sh FOLDER
#
# FOLDER has the packages in systems/ and tpm-tools/ (scripts/install.sh systems tpm-tools), and gets tpm.iso.
set -eu

[ $# = 1 ] || { echo "usage: scripts/tpm-guest.sh FOLDER" >&2; exit 2; }
from=$(realpath "$1")/systems
tools=$(realpath "$1")/tpm-tools
PATH=$PATH:/usr/sbin:/sbin
MODULES="efivarfs ahci sr_mod isofs virtio_pci virtio_blk dm-crypt xts ecb algif_skcipher"
OPTIONS="console=ttyS0 quiet panic=-1 cryptomgr.notests"

tmp=$(mktemp -d)
trap 'rm -rf "$tmp"' EXIT
root=$tmp/root
cd=$tmp/cd
version=$(ls "$from/lib/modules")
mkdir -p "$root/bin" "$root/modules" "$cd/bin" "$cd/lib" "$cd/boot/grub" "$cd/.disk" "$tmp/esp/EFI/BOOT"
cp "$(dirname "$0")/../qemu-tests/cases/testdata/tpm-init" "$root/init"
cp "$from/bin/busybox" "$root/bin"
ln -s cd/lib "$root/lib"
ln -s cd/lib "$root/lib64"
depmod -b "$from" "$version"
for module in $MODULES; do
	modprobe -d "$from" -S "$version" --show-depends "$module"
done | awk '$1 == "insmod" && !seen[$2]++ { print $2 }' | while read -r file; do
	cp "$file" "$root/modules"
	basename "$file" >>"$root/modules/order"
done
(cd "$root" && find . | cpio --quiet -o -H newc -R 0:0) >"$cd/initrd"
cp "$from/boot/vmlinuz-$version" "$cd/vmlinuz"

# The programs stay on the CD: the loader would hash all of them for three PCR banks.
cp "$tools/usr/bin/tpm2" "$tools/sbin/cryptsetup" "$cd/bin"
cp -L "$tools/usr/lib/x86_64-linux-gnu/libtss2-tcti-device.so.0" "$cd/lib"
LD_LIBRARY_PATH=$tools/lib/x86_64-linux-gnu:$tools/usr/lib/x86_64-linux-gnu ldd "$cd"/bin/* >"$tmp/libraries"
! grep 'not found' "$tmp/libraries" >&2 || exit 1
# shellcheck disable=SC2046 # a list
cp -L $(grep '^\s' "$tmp/libraries" | grep -o '/[^ ]*' | sort -u) "$cd/lib"

touch "$cd/.disk/info" # by which this GRUB finds its CD
# Without Secure Boot, "linux" would bypass the kernel's EFI stub, which fetches the event log.
printf 'linuxefi /vmlinuz %s\ninitrdefi /initrd\nboot\n' "$OPTIONS" >"$cd/boot/grub/grub.cfg"
shim=$tmp/esp/EFI/BOOT/BOOTX64.EFI
cp "$from/usr/lib/shim/shimx64.efi.signed" "$shim"
sbattach --signum 1 --remove "$shim"
issuers=$(sbverify --list "$shim" 2>&1 | grep -o 'UEFI CA 20..' | sort -u)
[ "$issuers" = "UEFI CA 2023" ] || { echo "tpm-guest: error: shim lacks a second signature, of 2023; remove $from to fetch a newer one" >&2; exit 1; }
cp "$from/usr/lib/grub/x86_64-efi-signed/gcdx64.efi.signed" "$tmp/esp/EFI/BOOT/grubx64.efi"
mformat -C -T $(($(du -sk "$tmp/esp" | cut -f 1) * 2 + 2048)) -i "$cd/efi.img"
mcopy -s -i "$cd/efi.img" "$tmp/esp/EFI" ::

cp "$from/usr/lib/ISOLINUX/isolinux.bin" "$from/usr/lib/syslinux/modules/bios/ldlinux.c32" "$cd"
echo "default vmlinuz initrd=initrd $OPTIONS" >"$cd/isolinux.cfg"
xorriso -as mkisofs -quiet -r -b isolinux.bin -no-emul-boot -boot-load-size 4 -boot-info-table \
	-eltorito-alt-boot -e efi.img -no-emul-boot -o "$1/tpm.new" "$cd"
mv "$1/tpm.new" "$1/tpm.iso"
