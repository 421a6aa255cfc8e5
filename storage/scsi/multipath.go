package scsi

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"ringo/storage/block"
)

// ErrNoPath says that all paths to the target were down for too long.
var ErrNoPath = errors.New("no path to the target")

// updatePaths recomputes which paths take requests. The disk is locked.
func (d *Disk) updatePaths() {
	d.best, d.stalePaths = rankUnavailable, 0
	for _, p := range d.paths {
		if p.staleWrites {
			d.stalePaths++
		}
		if p.session != nil && p.session.open {
			d.best = min(d.best, p.session.rank)
		}
	}
	d.policy.pathsChanged()
	d.wake()
}

// imbalance is how many more bytes a path may have in flight than an equal one.
const imbalance = 64 << 10

// leaveToOthers spreads the waiting tasks over the paths, and so over NICs and CPUs: it wakes an equal
// path that has less to do. s looks again when one of its own commands has ended.
func (s *Session) leaveToOthers(writes func(*Session) bool) bool {
	if s.load < imbalance || s.d.waiting.first == nil {
		return false
	}
	for _, p := range s.d.paths {
		if o := p.session; s.canLeaveTo(o, spareSlots) && o.load+imbalance <= s.load && writes(o) {
			o.more.Signal()
			return true
		}
	}
	return false
}

// canLeaveTo reports whether o, which may be nil, is an equal path that rests and has room besides some spare slots.
func (s *Session) canLeaveTo(o *Session, spare int) bool {
	return o != nil && o.resting && o.open && !o.pause && o.rank == s.rank && o.hasRoom(spare)
}

func (s *Session) hasRoom(spare int) bool { return !s.full(spare) && s.link.Ready() }

// passOn has a full session wake the paths that may have left the waiting tasks to it.
//
// It wakes only those that have more room than itself, so that two paths never wake each other in turn.
func (s *Session) passOn() {
	if s.d.waiting.first == nil || s.hasRoom(spareSlots) {
		return
	}
	spare := spareSlots
	if !s.hasRoom(0) {
		spare = 0
	}
	for _, p := range s.d.paths {
		if s.canLeaveTo(p.session, spare) {
			p.session.more.Signal()
		}
	}
}

// pathsChanged starts or stops the no-path timer.
func (d failover) pathsChanged() {
	switch able := d.best < rankUnavailable && d.stalePaths == 0; {
	case able || d.closed:
		d.blockedSince, d.noPathExpired = time.Time{}, false
		if d.noPathTimer != nil {
			d.noPathTimer.Stop()
		}
	case d.blockedSince.IsZero():
		d.blockedSince = time.Now()
		d.noPathTimer = time.AfterFunc(d.config.Timeouts.NoPath, d.failNoPath)
	}
}

// failNoPath fails all waiting requests when the no-path timeout expires. Later requests fail at
// once, until a path is usable again.
func (d *Disk) failNoPath() {
	d.mu.Lock()
	limit := d.config.Timeouts.NoPath
	if d.blockedSince.IsZero() || time.Since(d.blockedSince) < limit {
		d.mu.Unlock()
		return
	}
	d.noPathExpired = true
	over := d.waiting
	d.waiting = list{}
	for t := over.first; t != nil; t = t.next {
		t.err = d.noPath()
	}
	d.mu.Unlock()
	d.config.Log("%s: %v for %v: requests fail until there is one", d.config.Name, ErrNoPath, limit)
	d.finish(over)
}

func (d *Disk) noPath() error {
	return fmt.Errorf("%w: %w for %v", block.ErrGone, ErrNoPath, d.config.Timeouts.NoPath)
}

// Path is the status of one path to a LUN.
type Path = block.Path

// state returns the Path.State for a connected path of this rank.
func (r rank) state() string { return [...]string{"active", "slower", "standby"}[r] }

// Paths returns the multipath status. A portal is up while one of its sessions is.
func (d *Disk) Paths() (all []Path) {
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, p := range d.paths {
		if p.retired || !p.isFirst() {
			continue
		}
		x := Path{Portal: p.portal, State: "down"}
		if i := slices.IndexFunc(d.paths, func(o *path) bool { return o.samePortal(p) && o.session != nil && o.session.open }); i >= 0 {
			s := d.paths[i].session
			x.State = s.rank.state()
		} else if p.lastErr != nil {
			x.Why = p.lastErr.Error()
		}
		all = append(all, x)
	}
	return all
}
