#!/bin/sh
# Makes an image that boots Ringo by GRUB, from a CD or a USB stick, on a PC with a
# BIOS or UEFI.
#
# usage: scripts/iso.sh [-u [-d PACK]] OUT.iso IMAGE [OPTIONS [BUNDLE]]
#
# With -u the image can be updated where it lies, if it lies on a disk: there is room for
# two of Ringo, and storage/medium says which is started. With -u and without a bundle it is
# the stock image, in which "ringoctl node install" finds room for one, and which reserves
# room for a driver pack beside each image. -d puts one there, which GRUB appends to the bundle.
# The stock image has a menu with the self-test, which an installation turns off.
#
# OPTIONS is the host's command line, as one word. GRUB's messages and Ringo's
# console are on the first serial port, at 115200 bits a second.
#
# With SOURCE_DATE_EPOCH, the same files and tools give the same bytes.
set -eu

die() { echo "iso: error: $*" >&2; exit 1; }

slots= pack=
if [ "${1-}" = -u ]; then
	slots="a b"
	shift
	if [ "${1-}" = -d ]; then
		pack=$2
		shift 2
	fi
fi
[ $# -ge 2 ] && [ $# -le 4 ] || die "usage: scripts/iso.sh [-u [-d PACK]] OUT.iso IMAGE [OPTIONS [BUNDLE]]"
out=$1 image=$2 options=${3-} bundle=${4-}
for tool in grub-mkrescue grub-mkimage xorriso mformat; do
	command -v $tool >/dev/null || die "there is no $tool; scripts/install.sh packages installs it"
done
for platform in i386-pc x86_64-efi; do
	[ -f /usr/lib/grub/$platform/linux.mod ] || die "GRUB for $platform is missing; scripts/install.sh packages installs it"
done
# These would end the quotes below, or the line.
case $options in *[\'\\]* | *"
"*) die "no quote, backslash or line end may be in the options: $options" ;; esac

tmp=$(mktemp -d "$out.XXXXXX")
trap 'rm -r "$tmp"' EXIT
tree=$tmp/tree
mkdir -p "$tree/boot/grub"
file=ringo choice=
for slot in $slots; do
	[ "$(wc -c <"$image")" -le $((32 << 20)) ] || die "$image is larger than a boot slot, which has 32 MiB"
	[ "$slot" = b ] && [ -z "$bundle" ] || cp "$image" "$tree/boot/ringo_$slot"
	truncate -s 32M "$tree/boot/ringo_$slot"
	file=ringo_\$slot
done
if [ -n "$slots" ]; then
	grub-editenv "$tree/boot/grub/grubenv" create
	# The note "once" is gone before what it names is started.
	choice='set slot=a
load_env slot once menu
if [ -n "$once" ]; then
	set slot=$once
	set once=
	save_env once
fi'
else
	cp "$image" "$tree/boot/ringo"
fi
initrd= menu=
if [ -n "$bundle" ]; then
	[ -z "$pack" ] || die "only the stock image has pack slots; append the pack to the bundle"
	initrd=/boot/ringo.bundle
	cp "$bundle" "$tree$initrd"
elif [ -n "$slots" ]; then
	initrd=/boot/bundle
	truncate -s 2M "$tree$initrd"
	truncate -s 2M "$tree/boot/esp_4kn"
	if [ -n "$pack" ]; then
		[ "$(wc -c <"$pack")" -le $((48 << 20)) ] || die "$pack is larger than a pack slot, which has 48 MiB"
		cp "$pack" "$tree/boot/pack_a"
		initrd="$initrd /boot/pack_\$slot"
	fi
	truncate -s 48M "$tree/boot/pack_a" "$tree/boot/pack_b"
	grub-editenv "$tree/boot/grub/grubenv" set menu=5
	# UEFI copies its console to the serial port itself. Without panic=reboot, a crash stays on the screen.
	menu='if [ -n "$menu" ]; then
	set timeout=$menu
	if [ "$grub_platform" = efi ]; then
		terminal_output console
	elif serial --unit=0 --speed=115200; then
		terminal_output console serial
		terminal_input console serial
	fi
	menuentry "Self-test, which writes to no disk (key t)" --hotkey=t {
		linux /boot/ringo_$slot selftest
		initrd '$initrd'
	}
fi'
fi
words=
for w in $options; do words="$words '$w'"; done
# With all_video, GRUB would drive QEMU's VGA itself, with 24 bits for a pixel, which Ringo cannot use.
cat >"$tree/boot/grub/grub.cfg" <<EOF
if serial --unit=0 --speed=115200; then terminal_output serial; fi
if [ "\$grub_platform" = efi ]; then
	insmod efi_gop
	set gfxpayload=keep
fi
set timeout=0
$choice
menuentry "Ringo" {
	linux /boot/$file$words
${initrd:+	initrd $initrd}
}
$menu
EOF
# Later versions of grub-mkrescue make an EFI loader that searches all disks for its files, and could find them on a
# guest's. This one reads them from the disk that it was loaded from. Its files replace those of grub-mkrescue.
loader=$tmp/efi/boot/bootx64.efi
mkdir -p "$tmp/efi/boot" "$tree/System/Library/CoreServices"
grub-mkimage -O x86_64-efi -p '()/boot/grub' -o "$loader" iso9660 part_apple part_gpt part_msdos
cp "$loader" "$tree/System/Library/CoreServices/boot.efi"

# make_esp FILE SIZE OPTION... makes an EFI system partition with the loader. The options are its geometry, for mformat,
# which would leave stale memory in a file that it creates itself.
make_esp() {
	esp=$1
	truncate -s "$2" "$esp"
	shift 2
	mformat -i "$esp" -N 0 "$@" ::
	mcopy -s -i "$esp" "$tmp/efi" ::
}
make_esp "$tree/efi.img" 2880K -f 2880 -L 16
# A disk with sectors of 4096 bytes needs a partition with such sectors.
[ ! -f "$tree/boot/esp_4kn" ] || make_esp "$tree/boot/esp_4kn" 2M -S 5 -T 512 -h 1 -s 32 -c 1 -r 4

# xorriso derives the partitions' GUIDs from this date too.
date=$(date -u -d "@${SOURCE_DATE_EPOCH:-$(date +%s)}" +%Y%m%d%H%M%S00)
# The built-in script of its loader for a BIOS loads the modules of all partition tables.
grub-mkrescue -o "$tmp/iso" --compress=no --locales= --fonts= --themes= \
	--install-modules="normal linux iso9660 loadenv serial terminal test all_video $(xargs </usr/lib/grub/i386-pc/partmap.lst)" \
	"$tree" --modification-date="$date" --set_all_file_dates "$date" >"$tmp/log" 2>&1 ||
	{ cat "$tmp/log" >&2; die "grub-mkrescue failed"; }
mv "$tmp/iso" "$out"
