#!/bin/bash
# Runs one stage of "make test", prints how long it took, and adds that line to build/stage-times.
# Standard output is the command's alone, since that of the test stages goes to testreport.
#
# usage: scripts/stage.sh NAME COMMAND...
set -u

name=$1
shift
"$@"
status=$?
mkdir -p build
printf 'stage %3d min %02d s  %s\n' $((SECONDS / 60)) $((SECONDS % 60)) "$name" | tee -a build/stage-times >&2
exit $status
