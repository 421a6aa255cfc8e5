package scsi

import (
	"context"
	"fmt"
)

const (
	// MaxPortals is how many portals a disk can have had since it was opened.
	MaxPortals = 256
	// MaxSessions bounds the paths of a disk with several sessions for each portal. Some targets preempt one
	// registration at a time, and keep the registrations of lost sessions.
	MaxSessions = 16
)

// portalState is what the paths by one portal share.
type portalState struct {
	portal    string
	resetting longMutex // one of them resets the LUN at a time

	// The disk's lock protects the remaining fields.
	losses  int // counts the sessions that may have left stale writes
	covered int // losses when the last successful reset began
}

// checkSessions checks the number of paths that so many portals would give.
func (c *Config) checkSessions(portals int) error {
	if c.Sessions < 1 || c.Sessions > 1 && c.Sessions*portals > MaxSessions {
		return fmt.Errorf("%s: %d sessions by each of %d portals, want at most %d in all", c.Name, c.Sessions, portals, MaxSessions)
	}
	return nil
}

// newPaths makes the paths by further portals: the first of each, and then the others. The disk is locked.
func (d *Disk) newPaths(portals []string) (all []*path) {
	for _, portal := range portals {
		all = append(all, &path{d: d, portalState: &portalState{portal: portal, resetting: newLongMutex()}, number: d.portals})
		d.portals++
	}
	for session := 1; session < d.config.Sessions; session++ {
		for _, first := range all[:len(portals)] {
			all = append(all, &path{d: d, portalState: first.portalState, number: first.number + session*MaxPortals})
		}
	}
	return all
}

func (p *path) isFirst() bool { return p.number < MaxPortals }

// samePortal reports whether two paths are sessions of one portal.
func (p *path) samePortal(o *path) bool { return p.portalState == o.portalState }

// String names the path in messages.
func (p *path) String() string {
	if p.isFirst() {
		return p.portal
	}
	return fmt.Sprintf("%s (session %d)", p.portal, 1+p.number/MaxPortals)
}

// resetBy resets the LUN, unless another path of the portal has begun to do that since this one's session was lost.
func (p *path) resetBy(ctx context.Context, by *Session) error {
	if !p.resetting.lock(ctx.Done()) {
		return ctx.Err()
	}
	defer p.resetting.unlock()
	p.d.mu.Lock()
	losses, due := p.losses, p.staleLoss > p.covered
	p.d.mu.Unlock()
	if !due {
		return nil
	}
	if err := by.Reset(ctx); err != nil {
		return err
	}
	p.d.mu.Lock()
	defer p.d.mu.Unlock()
	p.covered = losses
	return nil
}
