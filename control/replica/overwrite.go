package replica

import (
	"fmt"

	"ringo/api/v1"
	"ringo/control/fault"
	"ringo/storage/block"
)

// maxAutomaticHolds bounds the space that the points take which syncs have held. The oldest stay, since the last
// good state precedes the first damage.
const maxAutomaticHolds = 4

// holdIfOverwritten holds the last of some points if the next instant has lost much of one of its disks, as after
// ransomware or a wipe.
func (h *held) holdIfOverwritten(all []point, next *instant) {
	limit, last, automatic := valueOr(h.HoldAbove, v1.DefaultHoldAbove), &all[len(all)-1], 0
	for _, p := range all {
		if p.Reason != "" {
			automatic++
		}
	}
	if limit >= 100 || last.Held || automatic >= maxAutomaticHolds {
		return
	}
	for _, k := range last.Disks {
		if !h.isIntact(&k) {
			continue
		}
		var reason string
		now := next.findDisk(func(o disk) bool { return o.Volume == k.Volume })
		switch lost, data, err := h.overwritten(k, now); {
		case err != nil:
			reason = fmt.Sprintf("its disk %d could not be compared with the next sync: %s", k.Number, fault.Summary(err))
		case 100*lost <= data*uint64(limit):
			continue
		case now == nil:
			reason = fmt.Sprintf("the next sync has removed or replaced its disk %d", k.Number)
		default:
			reason = fmt.Sprintf("the next sync has overwritten %.0f %% of the data on its disk %d", 100*float64(lost)/float64(data), k.Number)
		}
		last.pointHold = pointHold{true, reason}
		h.env.Node.Log.Warnf("replica %s: recovery point %d is held: %s", h.Name, last.Number, reason)
		return
	}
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
	for at, n := block.NextData(d, 0); n > 0; at, n = block.NextData(d, at) {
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
