package replica

import (
	"fmt"
	"time"

	"ringo/api/v1"
	"ringo/control/fault"
)

const (
	// maxAutomaticHolds bounds the space that the points take which syncs have held. The oldest stay, since the last
	// good state precedes the first damage. The last hold is reserved for the loss of all disks together, so that a
	// small one for swap cannot use them up.
	maxAutomaticHolds = 4
	// gradualWindow is the age of the oldest point with which a sync is compared.
	gradualWindow = 24 * time.Hour
)

// holdIfOverwritten holds one of some points if the next instant has lost much of its data, as after ransomware or
// a wipe: the last point, or else the first of the past day.
func (h *held) holdIfOverwritten(all []point, next *instant) {
	next.CompareFrom = h.complete.CompareFrom
	limit := uint64(valueOr(h.HoldAbove, v1.DefaultHoldAbove))
	p := &all[len(all)-1]
	automatic := 0
	first := 0
	for i, p := range all {
		if p.Reason != "" {
			automatic++
		}
		if p.Held || p.Number < next.CompareFrom || next.Taken.Sub(p.Taken) > gradualWindow {
			first = i + 1
		}
	}
	if limit >= 100 || p.Held || automatic >= maxAutomaticHolds {
		return
	}
	reason := h.suddenLoss(p, next, limit)
	if automatic == maxAutomaticHolds-1 && h.gradualLoss(p, next, limit) == "" {
		reason = ""
	}
	if reason == "" && first < len(all)-1 {
		p = &all[first]
		reason = h.gradualLoss(p, next, limit)
	}
	if reason != "" {
		p.pointHold, next.CompareFrom = pointHold{true, reason}, next.Number
		h.env.Node.Log.Warnf("replica %s: recovery point %d is held: %s", h.Name, p.Number, reason)
	}
}

// suddenLoss describes the first disk of a point of which the next instant lacks more than a percentage; else it is "".
func (h *held) suddenLoss(p *point, next *instant, limit uint64) string {
	for _, k := range p.Disks {
		if !h.isIntact(&k) {
			continue
		}
		now := next.findDisk(func(o disk) bool { return o.Volume == k.Volume })
		switch lost, data, err := h.overwritten(k, now); {
		case err != nil:
			return fmt.Sprintf("its disk %d could not be compared with the next sync: %s", k.Number, fault.Summary(err))
		case 100*lost <= data*limit:
		case now == nil:
			return fmt.Sprintf("the next sync has removed or replaced its disk %d", k.Number)
		default:
			return fmt.Sprintf("the next sync has overwritten %.0f %% of the data on its disk %d", 100*float64(lost)/float64(data), k.Number)
		}
	}
	return ""
}

// gradualLoss is suddenLoss for an earlier point. It takes all disks together, since a small one for swap or logs
// is rewritten within a day.
func (h *held) gradualLoss(p *point, next *instant, limit uint64) string {
	var allLost, allData uint64
	for _, k := range p.Disks {
		if !h.isIntact(&k) {
			continue
		}
		lost, data, err := h.overwritten(k, next.findDisk(func(o disk) bool { return o.Volume == k.Volume }))
		if err != nil {
			return fmt.Sprintf("its disk %d could not be compared with a later sync: %s", k.Number, fault.Summary(err))
		}
		allLost, allData = allLost+lost, allData+data
	}
	if 100*allLost <= allData*limit {
		return ""
	}
	return fmt.Sprintf("the later syncs have overwritten %.0f %% of its data", 100*float64(allLost)/float64(allData))
}

// overwritten returns how many bytes of a disk's data its successor, which may be nil, lacks, and how many it has
// in all. It reads only the pool's maps.
func (m *Manager) overwritten(k disk, successor *disk) (lost, data uint64, err error) {
	p, name, err := m.env.Node.Pools.Volume(k.Snapshot)
	if err != nil {
		return 0, 0, err
	}
	nextChange := func(at uint64) (start, length uint64) { return at, k.Size - at }
	if successor != nil {
		c, err := p.Compare(nameOf(successor.Snapshot), name) // in this order it covers what a shrink has cut off
		if err != nil {
			return 0, 0, err
		}
		defer c.Close()
		nextChange = c.Next
	}
	d, err := p.Volume(name)
	if err != nil {
		return 0, 0, err
	}
	defer d.Close()
	var from, to uint64 // the first change that may end behind at
	for at, n := d.NextData(0); n > 0; at, n = d.NextData(at) {
		data += n
		for end := at + n; at < end; at = min(to, end) {
			if to <= at {
				start, length := nextChange(at)
				from, to = start, start+length
			}
			lost += min(to, end) - min(max(from, at), end)
		}
	}
	return lost, data, nil
}
