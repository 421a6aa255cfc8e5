#!/bin/sh
# Builds the image of the last release from this repository's history, for the test that
# upgrades a cluster from it. A checkout without that commit gets FOLDER/ringo-released.absent
# instead, with the reason for which the test is skipped.
#
# usage: scripts/released.sh FOLDER      writes FOLDER/ringo-released
set -eu

COMMIT=d24fb6286a15804a7801deb39f61ebcc643a36c9

[ $# = 1 ] || { echo "usage: scripts/released.sh FOLDER" >&2; exit 2; }
mkdir -p "$1"
image=$(cd "$1" && pwd)/ringo-released
cd "$(dirname "$0")/.."

if [ -s "$image" ] && [ "$(cat "$image.version" 2>/dev/null)" = $COMMIT ]; then
	exit 0
fi
rm -f "$image" "$image.version" "$image.absent"
command -v git >/dev/null || { echo "released: git is missing" >&2; exit 1; }
if ! git cat-file -e "$COMMIT^{commit}" 2>/dev/null; then
	echo "this checkout does not have commit $COMMIT, the last release (git fetch --unshallow gets it)" | tee "$image.absent"
	exit 0
fi

tree=$(mktemp -d)
trap 'rm -rf "$tree"' EXIT
git archive $COMMIT | tar -x -C "$tree"
cp -r api/web/static/xterm "$tree/api/web/static" # saves fetching it again
make -C "$tree" image
cp "$tree/build/ringo" "$image"
echo $COMMIT >"$image.version"
