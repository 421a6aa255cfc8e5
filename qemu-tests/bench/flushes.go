package main

import (
	"context"
	"fmt"
	"time"

	qemutests "ringo/qemu-tests"
	"ringo/qemu-tests/pathspeed"
	"ringo/testkit/writeloads"
)

const flushRows = "flushes"

// flushes counts the flushes and writes with FUA that one disk of a mirror gets for 1,000 writes. It compares a local
// pool with md's RAID 1 on dm-integrity.
func (l *lab) flushes(ctx context.Context) (rows []Row) {
	s := qemutests.Case{
		Name: "bench-flushes", About: "flushes and FUA under a mirror with checksums", Image: pathImage, Config: "vms: []",
		Append: "job=flushes", Timeout: 20 * time.Minute,
		Script: qemutests.Expect(pathspeed.Done), Forbid: []string{pathspeed.Failed + ".*"}, Exit: qemutests.Killed,
	}
	for i := range 2 {
		// The loads write zeroes, which take no space in the overlay.
		s.Args = append(s.Args, "-drive", fmt.Sprint("if=none,driver=null-co,size=64G,read-zeroes=on,snapshot=on,detect-zeroes=on,id=d", i),
			"-device", fmt.Sprintf("nvme,drive=d%d,serial=d%[1]d", i))
	}
	own, linux, err := l.mirrorFigures(ctx, s)
	if err != nil {
		return failed(err, flushRows)
	}
	forThousand(&own)
	if linux != nil {
		forThousand(linux)
	}
	for _, load := range writeloads.All {
		rows = append(rows, besideLinux(flushRows+"-"+load.Name, load.Name, own, linux, mirrorAim)...)
	}
	for i := range rows {
		rows[i].Unit = unitCount
	}
	return rows
}

// forThousand converts the counts that a machine prints, which are for a million writes.
func forThousand(f *figures) {
	for i := range f.rows {
		f.rows[i].Value /= 1000
	}
}
