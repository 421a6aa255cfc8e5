package clusterpool

import (
	"context"
	"slices"
	"time"

	"ringo/internal/wait"
	"ringo/storage/catalog"
)

const (
	// On LUNs that others use, a scrub reads for only 1/scrubShare of the time.
	scrubShare = 20
	// LUNs count as busy once others have transferred otherTraffic bytes within busyTime, and stay so for busyTime.
	otherTraffic = 512 << 10
	busyTime     = 2 * time.Second
)

// scrubPacer makes a scrub give way to guests. It also keeps the scrub within the node's rate limit for resyncs.
type scrubPacer struct {
	manager *Manager
	luns    []catalog.ID
	legs    uint64
	// scrubs counts the nodes that may scrub the pool now. They share the time.
	scrubs int
	// foreign says that VMs of other nodes use the LUNs, whose traffic this node does not see.
	foreign bool

	seen   uint64 // the LUNs' total traffic after the last chunk, in bytes
	others int64  // bytes of traffic other than the scrub's, counted from since
	since  time.Time
	busyAt time.Time
}

// review looks up in the catalog who else uses the LUNs of a volume.
func (p *scrubPacer) review(s *catalog.State, v *catalog.Volume) {
	p.luns, p.legs, p.foreign = nil, 0, false
	for _, g := range v.Legs {
		if g.State == catalog.Current {
			p.luns, p.legs = append(p.luns, g.LUNs()...), p.legs+1
		}
	}
	self, scrubbers := p.manager.env.Node, map[string]bool{p.manager.env.Node: true}
	shares := func(g catalog.Leg) bool {
		return slices.ContainsFunc(g.LUNs(), func(id catalog.ID) bool { return slices.Contains(p.luns, id) })
	}
	for _, o := range s.Volumes {
		if o.Pool != v.Pool || !slices.ContainsFunc(o.Legs, shares) {
			continue
		}
		if o.Owner != "" && s.Pools[o.Pool].AwaitsScrub(o) {
			scrubbers[o.Owner] = true
		}
		p.foreign = p.foreign || o.Owner != "" && o.Owner != self && o.Holder.Kind != catalog.Repair
		for reader := range o.Readers {
			p.foreign = p.foreign || reader != self
		}
	}
	p.scrubs, p.seen = len(scrubbers), p.traffic()
}

func (p *scrubPacer) traffic() (bytes uint64) {
	for _, id := range p.luns {
		bytes += p.manager.Route(id).Bytes
	}
	return bytes
}

// pace calls read for one chunk, and then pauses if others use the LUNs.
func (p *scrubPacer) pace(ctx context.Context, bytes uint64, read func() error) error {
	if err := p.manager.pacer.pace(ctx, bytes); err != nil {
		return err
	}
	began := time.Now()
	if err := read(); err != nil {
		return err
	}
	took, now := time.Since(began), p.traffic()
	if time.Since(p.since) >= busyTime {
		p.since, p.others = began, 0
	}
	// The scrub's own traffic includes the checksums that it reads and writes, which a 256th of the data allows for.
	p.others += int64(now - p.seen - p.legs*(bytes+bytes/256))
	p.seen = now
	if p.others > otherTraffic {
		p.busyAt = time.Now()
	}
	if p.foreign || time.Since(p.busyAt) < busyTime {
		wait.Sleep(ctx, min(took*time.Duration(scrubShare*p.scrubs-1), scrubReport))
	}
	return nil
}
