#!/bin/sh
# Makes an ISO with Debian's graphical netboot installer, which it downloads (130 MB).
#
# usage: scripts/netboot-iso.sh FILE
set -eu

[ $# = 1 ] || { echo "usage: scripts/netboot-iso.sh FILE" >&2; exit 2; }
tmp=$(mktemp -d)
trap 'rm -rf "$tmp"' EXIT
(cd "$tmp" && apt-get -q -o APT::Sandbox::User=root download debian-installer-12-netboot-amd64 && dpkg-deb -x ./*.deb .)
from=$tmp/usr/lib/debian-installer/images/12/amd64/gtk/debian-installer/amd64
mkdir -p "$tmp/cd/boot/grub" "$(dirname "$1")"
cp "$from/linux" "$from/initrd.gz" "$tmp/cd"
printf 'insmod all_video\nlinux /linux quiet cryptomgr.notests\ninitrd /initrd.gz\nboot\n' >"$tmp/cd/boot/grub/grub.cfg"
grub-mkrescue --fonts= --locales= --themes= -o "$1" "$tmp/cd" 2>"$tmp/log" || { cat "$tmp/log" >&2; exit 1; }
