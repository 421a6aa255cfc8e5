package ringdisk

import (
	"context"
	"errors"
	"fmt"
	"time"

	"ringo/internal/scsiring"
	"ringo/storage/block"
)

const (
	// NoPathTimeout is how long requests wait for a path. Then they fail until there is one.
	NoPathTimeout = 2 * time.Minute
	// RestartTimeout is how much longer requests may wait while the card's driver VM restarts. Linux allows the
	// firmware 180 s in megaraid_sas, smartpqi and aacraid, 300 s in mpt3sas, and 510 s in mpi3mr.
	RestartTimeout = 10 * time.Minute
)

// use sends the disk's commands through a path when no other path is in use, until it fails.
func (d *Disk) use(p *path) error {
	standby := false
	select {
	case d.inUse <- struct{}{}:
	default:
		standby = true
		select {
		case d.inUse <- struct{}{}:
		case <-p.life.Done():
			return context.Cause(p.life)
		}
	}
	defer func() { <-d.inUse }()
	if err := d.endLostWrites(p); err != nil {
		return err
	}

	d.mu.Lock()
	// A disk that was unplugged has lost its cache. One that another path has seen all the time has not.
	if d.vanished && !standby && d.written != d.flushed {
		d.losses++
	}
	d.path, d.vanished, d.expired = p, false, false
	d.noPath.Stop()
	d.dispatch()

	<-p.life.Done()
	err := context.Cause(p.life)
	d.mu.Lock()
	defer d.mu.Unlock()
	d.vanished = p.run.life.Err() == nil && !p.onFabric() && (errors.Is(err, errPath) || errors.Is(err, context.Canceled))
	d.path, d.card, d.downAt = nil, p.run.card, time.Now()
	d.noPath.Reset(NoPathTimeout)
	for d.sent > 0 {
		d.idle.Wait()
	}
	return err
}

// unplugged records that the adapter has removed a path, which may have failed for another reason before.
func (d *Disk) unplugged() {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.vanished = d.vanished || d.path == nil
}

// endLostWrites makes sure that no write that was lost with an earlier path is executed any more.
func (d *Disk) endLostWrites(p *path) error {
	d.mu.Lock()
	lost := d.lostWith
	d.mu.Unlock()
	if lost == nil {
		return nil
	}
	if lost.run.notReset.Load() {
		return errors.New("the disk is not used, since an adapter that could not be reset may still send old writes; restart the node")
	}
	reply := p.run.execute(scsiring.Request{Op: scsiring.OpReset, Path: p.ID}, nil)
	switch {
	case reply.Outcome == scsiring.Answered:
	case reply.Outcome != scsiring.Failed:
		return errPath
	case lost.onFabric():
		return errors.New("the disk is not used until it accepts a LUN reset, since a lost write may still be executed")
	case lost.run.life.Err() == nil || lost.run.notReset.Load(): // many RAID controllers have no LUN reset
		err := fmt.Errorf("%s has lost a write, and only a reset of the card ends it", d.name)
		lost.run.Queues[0].Fail(err)
		return err
	}
	d.mu.Lock()
	d.lostWith = nil
	d.mu.Unlock()
	return nil
}

// expire fails the requests that wait for a path.
func (d *Disk) expire() {
	d.mu.Lock()
	if d.path != nil || d.closed || d.claimed {
		d.mu.Unlock()
		return
	}
	card, waited := d.card, time.Since(d.downAt)
	if !card.settled() && waited < RestartTimeout+NoPathTimeout {
		d.noPath.Reset(time.Second)
		d.mu.Unlock()
		return
	}
	d.expired = true
	over := d.withdraw(func(*block.Request) bool { return true })
	d.mu.Unlock()
	card.config.Log("%s: no path for %v: requests fail until there is one", d.name, waited.Round(time.Second))
	for _, r := range over {
		r.Finish(d.errNoPath(), false)
	}
}

func (d *Disk) errNoPath() error {
	return fmt.Errorf("%s: %w: no path for over %v", d.name, block.ErrGone, NoPathTimeout)
}
