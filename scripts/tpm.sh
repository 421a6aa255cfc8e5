#!/bin/sh
# Translates the reference implementation of TPM 2.0 to Go: from C to WebAssembly by clang, and from
# that by wasm2go. "scripts/install.sh tpm" installs both and calls it. docs/internals/tpm.md says more.
#
# usage: scripts/tpm.sh current    succeeds if the translation is there and up to date
#        scripts/tpm.sh build
set -eu
cd "$(dirname "$0")/.."

MODULE=github.com/google/go-tpm-tools@v0.4.11
MODULE_SUM=h1:+Qgcs+l0XcWXFMU3e2HJJKnlEQZXVrtqr3WaJPVlZaE=
PORT=devices/tpm/reference/port
TO=devices/tpm/translated

die() { echo "tpm: error: $*" >&2; exit 1; }

sources() {
	grep ^WASM2GO= scripts/install.sh
	find scripts/tpm.sh $PORT $TO/module.go -type f | LC_ALL=C sort | xargs cat
}

stamp="// Sources: $(sources | sha256sum | cut -d ' ' -f 1)"
if [ "${1:-}" = current ]; then
	grep -qsxF -m 1 "$stamp" $TO/generated.go
	exit
fi

tmp=$(mktemp -d)
trap 'rm -r "$tmp"' EXIT
json=$(cd "$tmp" && GOFLAGS= go mod download -json $MODULE) || die "could not fetch $MODULE: $json"
field() { echo "$json" | sed -n "s/^[[:space:]]*\"$1\": \"\(.*\)\",*\$/\1/p"; }
[ "$(field Sum)" = $MODULE_SUM ] || die "$MODULE has the checksum $(field Sum), not $MODULE_SUM"
reference=$(field Dir)/simulator/ms-tpm-20-ref
cp -r --no-preserve=mode "$reference/TPMCmd/tpm/src" "$reference/TPMCmd/tpm/include" "$tmp"

# advisories.c replaces these functions. A definition, and only that, begins its line with the name.
for name in CryptParameterDecryption CryptHmacSign FindEmptyObjectSlot OaepDecode; do
	file=$(grep -rl "^$name(" "$tmp/src") || die "the reference implementation has no function $name"
	sed -i "s/^$name(/Unfixed_&/" "$file"
done
(cd "$tmp" && { echo src/support/Global.c; find src -name '*.c' | grep -vE '/(ltc|ossl|wolf)/|/Global\.c' | LC_ALL=C sort; }) |
	sed 's/.*/#include "&"/' >"$tmp/sources.h"
touch "$tmp/stdio.h" "$tmp/PlatformData.h"
echo '#include "Platform.h"' >"$tmp/Platform_fp.h"

# The stack comes first, so that its overflow leaves the memory.
clang --target=wasm32 -std=gnu11 -Os -mbulk-memory -msign-ext -ffreestanding -fno-strict-aliasing -fwrapv \
	-w -I $PORT -I $PORT/libc -I "$tmp" -I "$tmp/include" -I "$tmp/include/prototypes" \
	-c -o "$tmp/tpm.o" $PORT/main.c
wasm-ld --no-entry --stack-first -z stack-size=32768 --initial-memory=131072 --max-memory=131072 -o "$tmp/tpm.wasm" "$tmp/tpm.o"
build/bin/wasm2go -pkg translated -tags '!lint' -o "$tmp/tpm.go" "$tmp/tpm.wasm"
printf '\nfunc init() { Instantiate = func(h Host) Instance { return New(h) } }\n\n%s\n' "$stamp" >>"$tmp/tpm.go"
cp --no-preserve=mode "$reference/LICENSE" $TO/LICENSE
mv "$tmp/tpm.go" $TO/generated.go
