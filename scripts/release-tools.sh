#!/bin/sh
# The programs beside Go whose output is part of a release.
#
#   list    prints the name and this machine's version of each that is installed
#   check   warns of each whose version is not that of Debian 12, since the release then has other bytes
set -eu

PINS="clang 14.0.6
wasm-ld 14.0.6
xz 5.4.1
gzip 1.12
grub-mkrescue 2.06
xorriso 1.5.4
mformat 4.0.32"

version_of() { "$1" --version 2>/dev/null | grep -oE '[0-9]+(\.[0-9]+)+' | head -n 1; }

case ${1-} in
list)
	echo "$PINS" | while read -r tool _; do
		version=$(version_of "$tool")
		[ -z "$version" ] || echo "$tool $version"
	done
	;;
check)
	experiment=$(go env GOEXPERIMENT)
	[ -z "$experiment" ] || { echo "release: error: unset GOEXPERIMENT, which is $experiment" >&2; exit 1; }
	echo "$PINS" | while read -r tool pinned; do
		version=$(version_of "$tool")
		[ -z "$version" ] || [ "$version" = "$pinned" ] ||
			echo "release: warning: $tool is $version and not $pinned, so a build on Debian 12 may have other bytes" >&2
	done
	;;
*)
	echo "usage: $0 list|check" >&2
	exit 2
	;;
esac
