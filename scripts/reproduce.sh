#!/bin/sh
# Builds the last commit twice, in folders of different names and with empty caches of Go, and compares the results.
#
# usage: scripts/reproduce.sh
set -eu

FILES="build/ringo-release build/ringo.drivers build/ringo-stock.iso"

source=$(cd "$(dirname "$0")/.." && pwd)
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
# Each build begins as if it were called by hand.
unset MAKELEVEL MAKEFLAGS PINNED

for folder in first "another/deeper"; do
	git clone --quiet "$source" "$work/$folder"
	GOCACHE="$work/$folder.cache" make -C "$work/$folder" stock
	# shellcheck disable=SC2086 # a list
	(cd "$work/$folder" && sha256sum $FILES) | tee "$work/$folder.sums"
done
cmp -s "$work/first.sums" "$work/another/deeper.sums" || { echo "reproduce: error: the two builds differ" >&2; exit 1; }
echo "reproduce: the two builds are equal"
