package ringdisk

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"ringo/drivers/diskio"
	"ringo/drivers/scsi"
	"ringo/internal/scsiring"
	"ringo/storage/block"
)

// Timeouts of commands, in seconds, as in Linux's sd. The driver VM raises them where the adapter's driver does.
const (
	commandTimeout   = 30
	flushTimeout     = 60
	writeSameTimeout = 120
)

// The time after which a path that has failed is probed again doubles up to maxRetry.
const (
	minRetry = 250 * time.Millisecond
	maxRetry = 8 * time.Second
)

// path is a path to a disk, from a successful probe until it fails.
type path struct {
	scsiring.PathInfo
	run  *Run
	life context.Context
	fail context.CancelCauseFunc

	cache bool // the unit's write cache was enabled at the probe
}

// onFabric reports whether a command can outlive the reset of the card.
func (p *path) onFabric() bool { return p.InitiatorWWPN != 0 }

// serve offers a path to its disk for as long as the driver VM lists it. probed is called after the
// first attempt.
func (r *Run) serve(present context.Context, info scsiring.PathInfo, probed func()) {
	defer probed()
	var last *Disk
	defer func() {
		if last != nil && r.life.Err() == nil && info.InitiatorWWPN == 0 {
			last.unplugged()
		}
	}()
	for wait, logged := minRetry, ""; ; wait = min(2*wait, maxRetry) {
		p := &path{PathInfo: info, run: r}
		p.life, p.fail = context.WithCancelCause(present)
		d, err := p.probe()
		if err == nil {
			r.card.config.Fabric.found(&info, d)
			r.used.Store(true)
			last = d
		}
		probed()
		began := time.Now()
		if err == nil {
			err = d.use(p)
		}
		p.fail(err)
		if r.life.Err() != nil || errors.Is(context.Cause(present), errClaimed) {
			return
		}
		if present.Err() != nil {
			err = errors.New("the adapter has removed it")
		}
		if time.Since(began) > maxRetry {
			wait, logged = minRetry, ""
		}
		if text := err.Error(); text != logged {
			r.card.config.Log("%s unit %s: %s", r.card.config.Name, address(&info), text)
			logged = text
		}
		if !sleep(present, wait) {
			return
		}
	}
}

// probe finds the path's disk.
func (p *path) probe() (*Disk, error) {
	if p.MaxTransfer < 4096 {
		return nil, fmt.Errorf("the adapter transfers only %d bytes at once", p.MaxTransfer)
	}
	var incomplete error
	// Probe goes on without a page that it cannot read, which would give the disk another identity.
	identity := map[scsi.CDB]error{}
	u, err := scsi.Probe(func(cdb scsi.CDB, data []byte) error {
		if p.life.Err() != nil {
			incomplete = errPath
			return errPath
		}
		request := scsiring.Request{Op: scsiring.OpDataIn, Path: p.ID, CDB: cdb, CDBLength: uint8(cdb.Len())}
		if len(data) == 0 {
			request.Op = scsiring.OpNoData
		}
		reply := p.run.execute(request, data)
		err := result(&cdb, reply)
		if errors.Is(err, errPath) || len(identity) > 0 && event(reply).Changed {
			incomplete = err
		}
		if cdb.ReadsIdentity() {
			identity[cdb] = err
		}
		return err
	})
	for _, last := range identity {
		if !errors.Is(last, block.ErrUnsupported) {
			incomplete = cmp.Or(incomplete, last)
		}
	}
	if err = cmp.Or(err, incomplete); err != nil {
		return nil, err
	}
	p.cache = u.Cache
	return p.run.card.disk(&p.PathInfo, &u)
}

// Errors of a command that has no status.
var (
	errPath    = errors.New("the path has failed")
	errAdapter = fmt.Errorf("%w: the adapter has ended the command; %w", block.ErrMedium, diskio.ErrAgain)
)

func event(r *scsiring.Reply) scsi.Event {
	if r.Outcome != scsiring.Answered || r.SenseLength == 0 {
		return scsi.Event{}
	}
	return scsi.EventOf(r.Status, r.Sense[:r.SenseLength])
}

// result returns the error of a command, as scsi.Result does.
func result(cdb *scsi.CDB, r *scsiring.Reply) error {
	switch r.Outcome {
	case scsiring.Answered:
		return scsi.Result(cdb, r.Status, r.Sense[:r.SenseLength])
	case scsiring.Busy:
		return fmt.Errorf("%w: the driver VM has no room for the command; %w", block.ErrMedium, diskio.ErrBusy)
	case scsiring.Failed:
		return fmt.Errorf("%w (code %d)", errAdapter, r.Detail)
	}
	return errPath
}
