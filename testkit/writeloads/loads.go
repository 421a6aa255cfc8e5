package writeloads

import (
	"errors"
	"math/rand/v2"
	"sync"
)

const (
	page = 4 << 10
	mib  = 1 << 20

	// VolumeSize is the size of the volume that the loads need.
	VolumeSize = 4 << 30
	// Filled is the part of the volume that has data before the loads begin.
	Filled = VolumeSize / 2
)

// Volume is what the loads write to.
type Volume interface {
	WriteAt(data []byte, offset uint64) error
	Flush() error
	// NewBuffer returns memory from which the volume can write.
	NewBuffer(size uint64) []byte
}

// A Load is what a guest does. Each of its users has one write in flight.
type Load struct {
	Name string
	// WaitsForMarks says that many writes are the first to their group of regions. The limit for such a load is a count
	// of flushes, not a rate.
	WaitsForMarks bool

	users, each  int
	size         uint64
	flushEvery   int    // writes; 0: never
	start, among uint64 // the writes are in order from start on, or else scattered among so many bytes
}

// All has the loads. Each is meant to follow a pause in which all marks have expired.
var All = []Load{
	{Name: "in-order", users: 1, each: 1000, size: page},
	{Name: "scattered-after-pause", users: 1, each: 200, size: page, among: Filled, WaitsForMarks: true},
	{Name: "scattered-32-at-once", users: 32, each: 400, size: page, among: Filled},
	{Name: "flush-after-16", users: 1, each: 1024, size: page, flushEvery: 16, start: Filled / 2},
	{Name: "flush-after-each", users: 1, each: 200, size: page, flushEvery: 1, start: Filled / 4},
	{Name: "new-space-1m", users: 1, each: 256, size: mib, start: Filled},
	{Name: "new-space-4k", users: 1, each: 200, size: page, start: VolumeSize / 4 * 3, among: VolumeSize / 4},
}

// Fill writes the first part of a volume, and flushes it.
func Fill(v Volume) error {
	data := v.NewBuffer(mib)
	for offset := uint64(0); offset < Filled; offset += mib {
		if err := v.WriteAt(data, offset); err != nil {
			return err
		}
	}
	return v.Flush()
}

// Writes returns how many writes the load makes.
func (l Load) Writes() int { return l.users * l.each }

// Run returns when all users have finished.
func (l Load) Run(v Volume) error {
	errs := make([]error, l.users)
	var users sync.WaitGroup
	for user := range l.users {
		users.Go(func() { errs[user] = l.write(v, user) })
	}
	users.Wait()
	return errors.Join(errs...)
}

// write is the work of one user.
func (l Load) write(v Volume, user int) error {
	random := rand.New(rand.NewPCG(uint64(user), 0))
	data := v.NewBuffer(l.size)
	for i := range l.each {
		offset := uint64(i) * l.size
		if l.among > 0 {
			offset = random.Uint64N(l.among/l.size) * l.size
		}
		if err := v.WriteAt(data, l.start+offset); err != nil {
			return err
		}
		if l.flushEvery > 0 && (i+1)%l.flushEvery == 0 {
			if err := v.Flush(); err != nil {
				return err
			}
		}
	}
	return nil
}
