package main

import (
	"context"
	"fmt"
	"strings"
	"time"

	qemutests "ringo/qemu-tests"
	"ringo/qemu-tests/pathspeed"
)

const (
	mirrorRows = "mirror"
	mirrorAim  = 0.5
)

var mirrorVolumes = []string{pathspeed.Mirrored, pathspeed.Encrypted}

func mirrorRow(volume, load string) string { return mirrorRows + "-" + volume + "-" + load }

// mirror measures a local pool of two disks. It compares the pool with md's
// RAID 1 on dm-integrity, with and without dm-crypt.
func (l *lab) mirror(ctx context.Context) (rows []Row) {
	for _, volume := range mirrorVolumes {
		var loads []string
		for _, load := range pathspeed.Loads {
			if l.rows.MatchString(mirrorRow(volume, load.Name)) {
				loads = append(loads, load.Name)
			}
		}
		if loads == nil {
			continue
		}
		own, linux, err := l.mirrorFigures(ctx, ownMirror(volume, strings.Join(loads, ",")))
		if err != nil {
			return failed(err, mirrorRows)
		}
		for _, load := range loads {
			rows = append(rows, besideLinux(mirrorRow(volume, load), load, own, linux, mirrorAim)...)
		}
	}
	return rows
}

// mirrorFigures runs a job in Ringo, and then on Linux in the same machine. linux is nil if it was not to be measured.
func (l *lab) mirrorFigures(ctx context.Context, s qemutests.Case) (own figures, linux *figures, err error) {
	own = l.figures(ctx, s)
	if l.alone {
		return own, nil, nil
	}
	if s.Kernel, err = l.packKernel(); err != nil {
		return own, nil, err
	}
	s.Name += "-linux"
	s.Image = ""
	s.Config = ""
	s.Initrd = thinInitrd
	s.Append += " " + guestCmdline + " mitigations=off tsc=reliable cryptomgr.notests " + cardCmdline
	return own, new(l.figures(ctx, s)), nil
}

func ownMirror(volume, loads string) qemutests.Case {
	s := qemutests.Case{
		Name: "bench-mirror-" + volume, About: "ticks of requests to a mirror with checksums", Image: pathImage, Config: "vms: []",
		Append: "job=mirror volume=" + volume + " loads=" + loads, Timeout: 8 * time.Minute, Icount: true, RealIdle: true,
		Script: qemutests.Expect(pathspeed.Done), Forbid: []string{pathspeed.Failed + ".*"}, Exit: qemutests.Killed,
	}
	for i := range 2 {
		s.Args = append(s.Args, "-drive", fmt.Sprint("if=none,driver=null-co,size=64G,read-zeroes=on,snapshot=on,id=d", i),
			"-device", fmt.Sprintf("nvme,drive=d%d,serial=d%[1]d", i))
	}
	return s
}

func mirrorProfiles(all map[string]profiled) {
	for _, volume := range mirrorVolumes {
		for _, load := range pathspeed.Loads {
			all[mirrorRow(volume, load.Name)] = pathProfile(load.Name, func(context.Context, *lab) (qemutests.Case, func(), error) {
				return ownMirror(volume, load.Name+" endless"), func() {}, nil
			})
		}
	}
}
