#!/bin/sh
# Fails if a program of the release can reach code with a known vulnerability. "make audit" calls it with the release's Go.
#
# usage: scripts/audit.sh [FOLDER]
#
# FOLDER has Go's vulnerability database, as files in the OSV format. The default is the newest version of the database's
# own module, which comes through the module proxy like any other.
set -eu

database=${1:+$(cd "$1" && pwd)}
cd "$(dirname "$0")/.."
if [ -z "$database" ]; then
	json=$(cd / && go mod download -json golang.org/x/vulndb@latest) || { echo "$json" >&2; exit 1; }
	database=$(echo "$json" | sed -n 's/^[[:space:]]*"Dir": "\(.*\)",*$/\1/p')/data/osv
fi
echo "audit: $(go env GOVERSION), with the database in $database"

# The scanner asks for Go's version with modules turned off, and go then ignores GOTOOLCHAIN.
PATH=$(go env GOROOT)/bin:$PATH
scanner=$PWD/build/bin/govulncheck
scan() { "$scanner" -db "file://$database" "$@"; }
failed=0
scan -tags nethttpomithttp2 ./cmd/ringo || failed=1
scan ./cmd/ringoctl ./cmd/driverinit ./cmd/filesinit || failed=1
scan -C cmd/terraform-provider-ringo . || failed=1
exit $failed
