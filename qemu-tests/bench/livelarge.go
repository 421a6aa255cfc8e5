package main

import (
	"context"
	"errors"
	"time"

	qemutests "ringo/qemu-tests"
	"ringo/qemu-tests/tiny"
)

const (
	rowLiveLarge     = "live-restart-64g"
	rowLiveLargeMany = "live-restart-100-64g"
	rowLiveSmall     = "live-restart-64g-4k"

	// plantedImage has the boot options and routes that cmd/mkplanted describes.
	plantedImage = "ringo-planted"
	largeMiB     = 64 << 10
	// sampleMiB is the guest whose small pages are measured. The emulator would need real memory for each.
	sampleMiB = 2 << 10
)

// largeLiveRestarts measures the pause of guests with 64 GiB.
func (l *lab) largeLiveRestarts(ctx context.Context) []Row {
	pause := func(name string, vms, mib int, option string, stride int64) Row {
		return l.liveRestart(ctx, name, vms, largeLiveRun(liveRun(name, vms, mib, stride), option), pauseLine)
	}
	large := pause(rowLiveLarge, 1, largeMiB, "uncleared", tiny.LargePage)
	return []Row{
		large,
		pause(rowLiveLargeMany, 100, 656, "uncleared", tiny.LargePage),
		inSmallPages(large,
			pause("live-sample-2m", 1, sampleMiB, "uncleared", tiny.LargePage),
			pause("live-sample-4k", 1, sampleMiB, "small-pages", tiny.SmallPage)),
	}
}

// inSmallPages adds to the pause of the large guest what small pages have added to that of the sample, for each GiB.
func inSmallPages(large, sample, smallSample Row) Row {
	for _, r := range []Row{large, sample, smallSample} {
		if r.Problem != "" {
			return failed(errors.New(r.Problem), rowLiveSmall)[0]
		}
	}
	return newRow(rowLiveSmall, unitMillis, large.Value+(smallSample.Value-sample.Value)*largeMiB/sampleMiB)
}

// largeLiveRun gives a run 68 GiB, of which the emulator takes only the pages that are written.
func largeLiveRun(s qemutests.Case, option string) qemutests.Case {
	s.Image, s.Memory, s.Timeout = plantedImage, "68G", 5*time.Minute
	s.Append += " GOPLANTED=" + option
	s.Args = append(s.Args, "-object", "memory-backend-memfd,id=ram,size=68G,reserve=off", "-machine", "memory-backend=ram")
	return s
}
