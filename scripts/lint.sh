#!/bin/sh
# Runs cmd/lint on all packages of each module. "make lint" builds that program first.
#
# usage: scripts/lint.sh FOLDER...
set -eu

root=$(cd "$(dirname "$0")/.." && pwd)
tags=$(sed -n 's/^-tags=//p' "$root/cmd/ringo/build.flags")

# The linter compiles each package for its types, and the tests reuse the result if the flags are the same.
# But the linter turns the profile off, and only a build configuration of -matrix can turn it on again.
# The tag "lint" leaves out the generated TPM.
configuration="ringo: -tags=lint,$tags \"-pgo=$root/cmd/ringo/calls.pgo\""

for module; do
	(cd "$module" && echo "$configuration" | GOGC=400 "$root/scripts/with-test-flags.sh" "$root/build/bin/lint" -matrix ./...)
done
