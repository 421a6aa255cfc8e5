#!/bin/sh
# Builds the image and ringoctl of each earlier release from this repository's history, for the tests
# that upgrade from them. A checkout without a release's commit gets
# FOLDER/ringo-RELEASE.absent instead, with the reason for which those tests are skipped.
#
# usage: scripts/released.sh FOLDER      writes FOLDER/ringo-RELEASE for each release, and beside it
#                                        ringoctl-RELEASE and ringo-RELEASE.iso.sh, which makes
#                                        that release's boot disks
set -eu

# Releases 0.4, 0.3, 0.2 and 0.1, in that order. qemu-tests/cases/upgraderelease_test.go has the same list.
RELEASES="6a4c0055 51955e2c 140b9c87 d24fb62"

# The Go of those releases. With another they would not be the programs that users have.
RELEASED_GO=go1.26.8

commit_of() {
	case $1 in
	6a4c0055) echo 6a4c00559d5cac189eb78538d2a95dbedc930570 ;;
	51955e2c) echo 51955e2c72f958c2a50266329a764d04cb7dfe78 ;;
	140b9c87) echo 140b9c87097ace772c9bd6dc1b545bb18ef95a60 ;;
	d24fb62) echo d24fb6286a15804a7801deb39f61ebcc643a36c9 ;;
	esac
}

# Since 0.3 a released image has a TPM, which "make image" alone leaves out.
goals_of() {
	case $1 in
	140b9c87 | d24fb62) echo image ringoctl ;;
	*) echo tpm image ringoctl ;;
	esac
}

[ $# = 1 ] || { echo "usage: scripts/released.sh FOLDER" >&2; exit 2; }
mkdir -p "$1"
folder=$(cd "$1" && pwd)
cd "$(dirname "$0")/.."
trees=$(mktemp -d)
trap 'rm -rf "$trees"' EXIT

# share copies what this checkout has fetched into tree $1. The release's own
# scripts/install.sh fetches it again if it needs another version.
share() {
	web=frontend/web
	[ -d "$1/$web" ] || web=api/web # up to 140b9c87
	for fetched in frontend/web/static/xterm frontend/web/static/novnc; do
		[ ! -e "$fetched" ] || cp -a "$fetched" "$1/$web/static/"
	done
	for fetched in build/typescript build/bin/tsc devices/tpm/translated/generated.go devices/tpm/translated/LICENSE \
		build/cache/debs boot/firmware/images/*.gz boot/firmware/images/fetched; do
		[ ! -e "$fetched" ] || cp -a --parents "$fetched" "$1"
	done
	goroot=$(cd "$trees" && GOTOOLCHAIN=$RELEASED_GO go env GOROOT) # the go command fetches it
	mkdir -p "$1/build"
	ln -s "$goroot" "$1/build/toolchain"
}

for release in $RELEASES; do
	commit=$(commit_of "$release")
	image=$folder/ringo-$release
	ringoctl=$folder/ringoctl-$release
	goals=$(goals_of "$release")
	[ "$(cat "$image.goals" 2>/dev/null)" != "$goals" ] || [ ! -s "$image" ] || [ ! -s "$ringoctl" ] || [ ! -s "$image.iso.sh" ] || continue
	rm -f "$image.absent"
	command -v git >/dev/null || { echo "released: git is missing" >&2; exit 1; }
	if ! git cat-file -e "$commit^{commit}" 2>/dev/null; then
		echo "this checkout does not have release $release (git fetch --unshallow gets it)" | tee "$image.absent"
		continue
	fi
	git show "$commit:scripts/iso.sh" >"$image.iso.sh"
	chmod +x "$image.iso.sh"
	tree=$trees/$release
	mkdir "$tree"
	git archive "$commit" | tar -x -C "$tree"
	share "$tree"
	for goal in $goals; do make -C "$tree" "$goal"; done
	for program in ringo ringoctl; do
		cp "$tree/build/$program" "$folder/$program-$release.new"
		mv "$folder/$program-$release.new" "$folder/$program-$release"
	done
	echo "$goals" >"$image.goals"
done
