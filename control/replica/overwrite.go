package replica

import (
	"fmt"
	"time"

	"ringo/api/v1"
	"ringo/control/fault"
)

const (
	// maxAutomaticHolds limits the number of points that syncs hold, and thus
	// their space. Once it is reached, the existing holds stay, because the
	// last good state precedes the first damage. The last hold is reserved for
	// a loss across all disks, so that a small swap disk cannot use up all
	// holds.
	maxAutomaticHolds = 4
	// gradualWindow is the maximum age of a point with which a sync is compared.
	gradualWindow = 24 * time.Hour
)

// holdIfOverwritten holds a recovery point if the next instant has overwritten much of its data, as ransomware or
// a wipe would. It first compares next with the latest point in all, and then with the earliest point of the past
// day.
func (h *lockedReplica) holdIfOverwritten(all []point, next *instant) {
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

// suddenLoss returns a reason for holding p if next has overwritten more than limit percent of the data on any one
// of its disks. Otherwise it returns "".
func (h *lockedReplica) suddenLoss(p *point, next *instant, limit uint64) string {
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

// gradualLoss returns a reason for holding p if next has overwritten more than limit percent of the data on all
// its disks together. Otherwise it returns "". The disks are summed because a small disk for swap or logs is
// normally rewritten within a day.
func (h *lockedReplica) gradualLoss(p *point, next *instant, limit uint64) string {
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

// overwritten returns how many bytes of data disk k has, and how many of them differ in successor. If successor is
// nil, all are lost. It reads only the pool's maps, not the data.
func (m *Manager) overwritten(k disk, successor *disk) (lost, data uint64, err error) {
	p, name, err := m.env.Node.Pools.Volume(k.Snapshot)
	if err != nil {
		return 0, 0, err
	}
	nextChange := func(at uint64) (start, length uint64) { return at, k.Size - at }
	if successor != nil {
		c, err := p.Compare(nameOf(successor.Snapshot), name) // in this order, the comparison also covers what a shrink cut off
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
	var from, to uint64 // the first changed range that may end after at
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
