#!/bin/sh
# Boots the Debian of scripts/debian.sh in QEMU, and prints the disk requests up to its login. The benchmark of live
# restores replays them.
#
# usage: scripts/boottrace.sh FOLDER >node/nodesim/testdata/debian-boot.trace
#
# The lines are in the order in which the guest's kernel has seen the events:
#
#   read|write|flush NUMBER MICROSECONDS SECTOR SECTORS   a request, and the time since the last event
#   done NUMBER                                           its completion
#
# The guest's clock counts instructions, a thousand to the microsecond. The time before a completion is left out, since
# the guest may have waited for this PC's disk. QEMU loads the kernel and the initial RAM disk itself, so the trace begins
# with the reads that a boot loader would make for them.
set -eu

[ $# = 1 ] || { echo "usage: scripts/boottrace.sh FOLDER" >&2; exit 2; }
PATH=$PATH:/usr/sbin:/sbin
from=$1
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
truncate -s 16M "$work/events"
touch "$work/console"

log_in() {
	for _ in $(seq 900); do
		if grep -q 'root@debian:~#' "$work/console"; then
			echo 'cd /sys/kernel/tracing; echo 0 >tracing_on; cat trace >/dev/vdb; poweroff -f'
			return
		fi
		sleep 1
	done
}

log_in | timeout 1000 qemu-system-x86_64 -accel tcg -icount shift=0 -cpu EPYC -m 768M -nic none -display none -monitor none -no-reboot \
	-serial stdio -kernel "$from/debian-vmlinuz" -initrd "$from/debian-initrd" \
	-append 'console=ttyS0 root=/dev/vda quiet cryptomgr.notests trace_event=block:block_rq_issue,block:block_rq_complete trace_buf_size=8M' \
	-drive "file=$from/debian.img,format=raw,if=virtio,snapshot=on" -drive "file=$work/events,format=raw,if=virtio" >"$work/console"

# The blocks of the two files, one to a line.
for name in $(debugfs -R 'ls -p /boot' "$from/debian.img" 2>/dev/null | cut -d / -f 6 | grep -e '^vmlinuz-' -e '^initrd.img-' | sort -r); do
	debugfs -R "blocks /boot/$name" "$from/debian.img" 2>/dev/null
done | tr -s ' ' '\n' >"$work/blocks"

tr -d '\0' <"$work/events" | awk -v blocks="$work/blocks" '
function load() {
	if (count > 0) {
		print "read", ++requests, 0, first * 8, count * 8
		print "done", requests
	}
	count = 0
}

BEGIN {
	while ((getline block <blocks) > 0) {
		if (block != first + count || count == 32) load()
		if (count++ == 0) first = block
	}
	load()
}

match($0, /[0-9.]+: block_rq_(issue|complete): 254,0 /) {
	split(substr($0, RSTART), field, " ")
	now = field[1] * 1e6
	issued = field[2] ~ /issue/
	sector = field[6 + issued]
	sectors = field[8 + issued]
	kind = field[4] ~ /^FF/ ? "flush" : field[4] ~ /R/ ? "read" : field[4] ~ /W/ && sectors > 0 ? "write" : ""
	key = kind == "flush" ? kind : kind sector
	if (kind == "") next
	if (issued) {
		open[key] = ++requests
		print kind, requests, int(now - last), sector * (kind != "flush"), sectors
		last = now
	} else if (key in open) {
		print "done", open[key]
		delete open[key]
		last = now
	}
}

END { if (last == 0) { print "boottrace: the guest has recorded no request" >"/dev/stderr"; exit 1 } }'
