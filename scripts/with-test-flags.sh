#!/bin/bash
# Runs a command with the GOFLAGS of "make test": the image's flags and profile, and scripts/test.flags.
# The image, the linter and the tests then share each compiled package in Go's cache.
#
# The flags name folders from the working directory. A go command in another folder needs its own call of this
# script, or it compiles everything again.
#
# usage: scripts/with-test-flags.sh COMMAND...
set -euo pipefail

root=$(cd "$(dirname "$0")/.." && pwd)

# relative prints a folder's path from the working directory, in the form that marks a pattern as a folder.
relative() {
	echo "./$(realpath --no-symlinks --canonicalize-missing --relative-to="$PWD" "$1")"
}

own_folder=$(relative "$root")
standard_folder=$(relative "$(go env GOROOT)/src")
modules_folder=$(relative "$(go env GOMODCACHE)/")

# as_folder turns a pattern of import paths into the pattern of the same packages' folders.
#
# The go command compiles a pattern of import paths anew for every dependency of every test. For all our tests,
# that takes 2 seconds for each pattern. It compiles a pattern of folders once.
as_folder() {
	case $1 in
	all) echo all ;;
	ringo/*) echo "$own_folder/${1#ringo/}" ;;
	*.*/*) echo "$modules_folder/$(with_version "$1")" ;;
	*) echo "$standard_folder/$1" ;;
	esac
}

# with_version inserts a module's version into a pattern, as the module cache does in its folders' names.
with_version() {
	local module version
	while read -r module version _; do
		if [[ $1/ == "$module"/* ]]; then
			echo "$module@$version${1#"$module"}"
			return
		fi
	done <"$root/go.mod"
	echo "$1" # a folder with several modules
}

flags="$(go env GOFLAGS) -trimpath \"-pgo=$root/cmd/ringo/calls.pgo\""
while read -r flag; do
	if [[ $flag =~ ^-gcflags=([^=]+)=(.*) ]]; then
		flag="-gcflags=$(as_folder "${BASH_REMATCH[1]}")=${BASH_REMATCH[2]}"
	fi
	flags+=" \"$flag\""
done < <(grep -h '^-' "$root/cmd/ringo/build.flags" "$root/scripts/test.flags")

CGO_ENABLED=0 GOFLAGS=$flags exec "$@"
