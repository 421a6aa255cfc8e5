package writebench

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/storage/block"
	"ringo/storage/disktest"
	"ringo/testkit/tier"
	"ringo/testkit/writeloads"
)

const (
	page       = 4 << 10
	mib        = 1 << 20
	volumeSize = writeloads.VolumeSize
	// pause precedes each load, and lets all marks expire.
	pause = 2 * time.Minute

	leastShare = 0.7
)

// result is what a load has reached.
type result struct {
	rate        float64 // writes a second
	stabilizing float64 // flushes and writes with FUA on one disk, for 1,000 writes
}

func (s *site) run(l writeloads.Load, v writeloads.Volume) result {
	time.Sleep(pause)
	s.takeStabilizing()
	began := time.Now()
	require.NoError(s, l.Run(v))
	writes := float64(l.Writes())
	return result{writes / time.Since(began).Seconds(), 1000 * s.takeStabilizing() / writes}
}

// takeStabilizing returns the flushes and writes with FUA that the first disk has got since the last call. It is 0
// for a NAS, which does not count them.
func (s *site) takeStabilizing() float64 {
	if len(s.timelines) == 0 {
		return 0
	}
	count := s.timelines[0].Count()
	return float64(count.Flushes + count.FUA)
}

// A subject builds a volume on a site.
type subject struct {
	name  string
	build func(*site) block.Disk
}

// measure runs all loads on a subject.
func measure(t *testing.T, flushTime time.Duration, build func(*site) block.Disk) (all []result) {
	synctest.Test(t, func(t *testing.T) {
		t.Cleanup(func() { time.Sleep(time.Hour) }) // timeouts run out
		s := &site{T: t, flushTime: flushTime}
		v := VolumeOn(build(s))
		require.NoError(t, writeloads.Fill(v))
		s.startTiming()
		for _, l := range writeloads.All {
			all = append(all, s.run(l, v))
		}
	})
	return all
}

// compare requires that each subject reaches leastShare of the rates of a plain pool on the same kind of disk.
func compare(t *testing.T, flushTime time.Duration, plain func(*site) block.Disk, subjects ...subject) {
	base := measure(t, flushTime, plain)
	for _, x := range subjects {
		t.Run(fmt.Sprint(x.name, ", flush ", flushTime), func(t *testing.T) {
			for i, r := range measure(t, flushTime, x.build) {
				load := writeloads.All[i]
				share := r.rate / base[i].rate
				line := fmt.Sprintf("%-21s %6.0f a second, %4.2f of a plain pool", load.Name, r.rate, share)
				if r.stabilizing > 0 {
					line += fmt.Sprintf("; %6.1f flushes and FUA for 1,000", r.stabilizing)
				}
				t.Log(line)
				if share < leastShare && !load.WaitsForMarks {
					t.Errorf("%s: the limit is %v", load.Name, leastShare)
				}
			}
		})
	}
}

// flushTimes returns the kinds of disk to measure. The quick tier takes only the slowest.
func flushTimes() []time.Duration {
	all := disktest.FlushTimes
	return tier.Pick(all[len(all)-1:], all, all)
}

func TestLocalPools(t *testing.T) {
	subjects := []subject{
		{"a mirror", func(s *site) block.Disk { return s.volume(s.localPool(2, 2)) }},
		{"one disk", func(s *site) block.Disk { return s.volume(s.localPool(1, 1)) }},
	}
	for _, flushTime := range flushTimes() {
		compare(t, flushTime, func(s *site) block.Disk { return s.plainVolume(s.newDisk()) }, tier.Pick(subjects[:1], subjects, subjects)...)
	}
}

func TestClusterPools(t *testing.T) {
	tier.Long(t)
	on := func(luns ...string) func(*site) block.Disk {
		return func(s *site) block.Disk { return s.volume(s.clusterPool(luns...)) }
	}
	for _, flushTime := range flushTimes() {
		compare(t, flushTime, func(s *site) block.Disk { return s.plainVolume(s.rawLUN()) },
			subject{"one array", on("x/1")}, subject{"two arrays", on("x/1", "y/1")}, subject{"two nodes' disks", on("a:d", "b:d")})
	}
}
