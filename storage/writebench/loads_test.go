package writebench

import (
	"fmt"
	"math/rand/v2"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/storage/block"
	"ringo/storage/disktest"
	"ringo/testkit/tier"
)

const (
	page = 4 << 10
	mib  = 1 << 20
	// The first half of the volume has data before the loads begin.
	volumeSize = 4 << 30
	written    = volumeSize / 2
	// pause precedes each load, and lets all marks expire.
	pause = 2 * time.Minute

	leastShare = 0.7
)

// A load is what a guest does. Each of its users has one write in flight.
type load struct {
	name         string
	users, each  int
	size         uint64
	flushEvery   int    // writes; 0: never
	start, among uint64 // the writes are in order from start on, or else scattered among so many bytes
	// waitsForMarks says that most writes are the first to their group. The limit for that load is a count of flushes.
	waitsForMarks bool
}

var loads = []load{
	{name: "4 KiB in order", users: 1, each: 1000, size: page},
	{name: "4 KiB scattered, after a pause", users: 1, each: 200, size: page, among: written, waitsForMarks: true},
	{name: "4 KiB scattered, 32 at once", users: 32, each: 400, size: page, among: written},
	{name: "4 KiB, a flush after 16", users: 1, each: 1024, size: page, flushEvery: 16, start: written / 2},
	{name: "4 KiB, a flush after each", users: 1, each: 200, size: page, flushEvery: 1, start: written / 4},
	{name: "1 MiB to new space", users: 1, each: 256, size: mib, start: written},
	{name: "4 KiB to new space", users: 1, each: 200, size: page, start: volumeSize / 4 * 3, among: volumeSize / 4},
}

// write is the work of one user.
func (l load) write(d block.Disk, user int) error {
	random, data := rand.New(rand.NewPCG(uint64(user), 0)), make([]byte, l.size)
	for i := range l.each {
		offset := uint64(i) * l.size
		if l.among > 0 {
			offset = random.Uint64N(l.among/l.size) * l.size
		}
		if err := block.WriteAt(d, data, l.start+offset); err != nil {
			return err
		}
		if l.flushEvery > 0 && (i+1)%l.flushEvery == 0 {
			if err := block.Sync(d); err != nil {
				return err
			}
		}
	}
	return nil
}

// result is what a load has reached.
type result struct {
	rate        float64 // writes a second
	stabilizing float64 // flushes and writes with FUA on one disk, for 1,000 writes
}

func (s *site) run(l load, d block.Disk) result {
	time.Sleep(pause)
	s.takeStabilizing()
	began := time.Now()
	var users sync.WaitGroup
	for user := range l.users {
		users.Go(func() {
			if err := l.write(d, user); err != nil {
				s.Error(err)
			}
		})
	}
	users.Wait()
	writes := float64(l.users * l.each)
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
		d := build(s)
		for at, data := uint64(0), make([]byte, mib); at < written; at += mib {
			require.NoError(t, block.WriteAt(d, data, at))
		}
		require.NoError(t, block.Sync(d))
		s.startTiming()
		for _, l := range loads {
			all = append(all, s.run(l, d))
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
				share := r.rate / base[i].rate
				line := fmt.Sprintf("%-31s %6.0f a second, %4.2f of a plain pool", loads[i].name, r.rate, share)
				if r.stabilizing > 0 {
					line += fmt.Sprintf("; %6.1f flushes and FUA for 1,000", r.stabilizing)
				}
				t.Log(line)
				if share < leastShare && !loads[i].waitsForMarks {
					t.Errorf("%s: the limit is %v", loads[i].name, leastShare)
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
