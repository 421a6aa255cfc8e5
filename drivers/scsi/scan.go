package scsi

import (
	"errors"
	"fmt"
	"time"

	"ringo/drivers/diskio"
	"ringo/drivers/dma"
)

const (
	// maxUnits bounds the logical units that are probed on one adapter.
	maxUnits = 256
	// scanTimeout is how long a command of the scan may take.
	scanTimeout = 30 * time.Second
	// maxSilent is after how many targets in a row without an answer the scan ends.
	maxSilent = 3
	// scanSpins is how often a queue is polled before the scan sleeps between polls.
	scanSpins = 2000
)

var errTimeout = errors.New("timeout")

// found is a disk with its address.
type found struct {
	Address
	Unit
}

// scanner executes commands one at a time, by polling the first queue.
type scanner struct {
	*Adapter
	buffer dma.Block
	silent error // a command to the current target has timed out
	failed error // the adapter has not come back from a reset
}

// scan probes all logical units. skipped names those that may be disks and cannot be used.
func (a *Adapter) scan() (disks []found, skipped, err error) {
	s := &scanner{Adapter: a}
	if s.buffer, err = a.alloc(pageSize); err != nil {
		return nil, nil, err
	}
	left, silent := maxUnits, 0
	for target := range min(a.Targets, 256) {
		s.silent = nil
		at := Address{Target: uint8(target)}
		luns, err := newProber(s.executor(at)).luns()
		if err != nil && !errors.Is(err, ErrNoTarget) {
			skipped = errors.Join(skipped, fmt.Errorf("target %d: %w", target, err))
		}
		for _, at.LUN = range luns[:min(len(luns), left)] {
			left--
			u, err := Probe(s.executor(at))
			if s.silent != nil { // an optional command too: the unit's identity would be incomplete
				err = s.silent
			}
			switch {
			case err == nil:
				disks = append(disks, found{at, u})
			case !errors.Is(err, ErrNotDisk) && !errors.Is(err, ErrNoMedium) && !errors.Is(err, ErrNoTarget):
				skipped = errors.Join(skipped, fmt.Errorf("%v: %w", at, err))
			}
		}
		if s.failed != nil {
			return nil, skipped, s.failed
		}
		if s.silent == nil {
			silent = 0
		} else {
			silent++
			if silent == maxSilent {
				return disks, errors.Join(skipped, errors.New("the targets after these are not scanned")), nil
			}
		}
	}
	return disks, skipped, nil
}

func (s *scanner) executor(at Address) Executor {
	return func(cdb CDB, data []byte) error {
		if s.silent != nil {
			return s.silent
		}
		r := Request{Address: at, CDB: cdb, In: true}
		if len(data) > 0 {
			r.Data = []diskio.Segment{{Addr: s.buffer.Addr, Bytes: uint64(len(data))}}
		}
		clear(s.buffer.Bytes)
		err := s.execute(&r)
		copy(data, s.buffer.Bytes)
		return err
	}
}

// execute resets the adapter if the command times out.
func (s *scanner) execute(r *Request) error {
	q := s.Queues[0]
	q.Prepare(0, r)
	q.Send(0)
	q.Tell()
	for polls, start := 0, time.Now(); time.Since(start) < scanTimeout; polls++ {
		if slot, err, ok := q.Next(); ok && slot == 0 {
			return err
		}
		if polls >= scanSpins {
			if s.Device.Gone() {
				s.failed = errors.New("the adapter was unplugged")
				break
			}
			time.Sleep(min(time.Since(start)/8+50*time.Microsecond, readyPoll))
		}
	}
	s.silent = fmt.Errorf("%w: no answer to command %#02x", errTimeout, r.CDB[0])
	if s.failed == nil {
		s.failed = s.reset()
	}
	return s.silent
}

func (s *scanner) reset() error {
	if err := s.Device.Stop(); err != nil {
		return err
	}
	for _, q := range s.Queues {
		q.Clear()
	}
	return s.Device.Start()
}
