#!/bin/sh
# The node's page. "make page" installs what build needs, and "make lint" what format and check need.
#
#   build   bundles frontend/web/src into frontend/web/static/app, compressed as browsers take it
#   format  formats the sources, and orders their imports
#   check   runs the formatter and the linter, generates the API's types from its OpenAPI file, and checks
#           the sources against them
set -eu

cd "$(dirname "$0")/../frontend/web"
build=$(cd ../../build && pwd)

case ${1-} in
build)
	rm -rf static/app
	# Tests import state.js, so it is an entry point too.
	node_modules/.bin/esbuild src/main.tsx src/state.ts src/style.css --bundle --splitting --minify --format=esm --target=es2024 \
		--external:'/xterm/*' --external:'/novnc/*' --outdir=static/app --log-level=warning
	gzip -9n static/app/*
	for library in preact uplot yaml; do
		printf '%s\n\n' $library
		cat node_modules/$library/LICENSE
		echo
	done >static/app/LICENSE
	;;
format)
	node_modules/.bin/biome check --write --linter-enabled=false
	;;
check)
	node_modules/.bin/biome check --error-on-warnings || {
		echo '"scripts/page.sh format" fixes the formatting and the order of imports' >&2
		exit 1
	}
	# servertest has no tests. Unless it is named, go compiles the node once more (docs/internals/testing.md).
	RINGO_OPENAPI="$build/openapi.json" ../../scripts/with-test-flags.sh go test -vet off -count 1 -run TestWriteDescription . ../server/servertest
	node_modules/.bin/openapi-typescript "$build/openapi.json" --default-non-nullable=false -o src/openapi.d.ts
	"$build/bin/tsc" -p .
	;;
*)
	echo "usage: $0 build|format|check" >&2
	exit 2
	;;
esac
