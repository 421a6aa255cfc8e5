package backup

import (
	"context"
	"time"

	"ringo/api/v1"
	"ringo/internal/oplock"
	"ringo/internal/panics"
	"ringo/internal/wait"
)

const (
	// CloseTime limits the end of an export whose context has ended.
	CloseTime = time.Minute
	// keepAliveTime is well below the time after which a node ends an export that nobody reads.
	keepAliveTime = 30 * time.Second
)

// export is an open export of a Source.
type export struct {
	v1.Export
	source  Source
	reading oplock.Mutex
}

func (a *attempt) open(ctx context.Context, n v1.NewExport) (*export, error) {
	n.Owner, n.Skip, n.SkipNamed = a.To.Owner(), a.Skip, a.SkipNamed
	x, err := a.From.Open(ctx, n)
	return &export{Export: x, source: a.From}, err
}

func (x *export) read(ctx context.Context, d v1.ExportDisk, from uint64, changes bool, write WriteFunc) error {
	x.reading.Lock()
	defer x.reading.Unlock()
	if err := ctx.Err(); err != nil {
		return err
	}
	return x.source.Read(ctx, x.ID, d, from, changes, write)
}

// keepAlive reads an empty range now and then, so that the export outlasts the wait for a slow target.
func (x *export) keepAlive(ctx context.Context) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	var running panics.Group
	running.Go(func() {
		for len(x.Disks) > 0 && wait.Sleep(ctx, keepAliveTime) {
			_ = x.read(ctx, x.Disks[0], x.Disks[0].Size, false, func(uint64, uint64, []byte) error { return nil }) // close reports an export that has ended
		}
	})
	return func() {
		cancel()
		running.Wait()
	}
}

func (x *export) close(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), CloseTime)
	defer cancel()
	return x.source.Close(ctx, x.ID)
}

// RateLimit paces a stream. After a stall it catches up by at most a second.
type RateLimit struct {
	Rate uint64 // bytes a second; 0 is no limit
	due  time.Time
}

// Wait accounts for bytes transferred, and sleeps if the stream is ahead of its rate. It fails once ctx has ended.
func (l *RateLimit) Wait(ctx context.Context, bytes int) error {
	if l.Rate == 0 {
		return ctx.Err()
	}
	now := time.Now()
	if l.due.IsZero() {
		l.due = now
	} else if earliest := now.Add(-time.Second); l.due.Before(earliest) {
		l.due = earliest
	}
	l.due = l.due.Add(time.Duration(uint64(bytes) * uint64(time.Second) / l.Rate))
	if ahead := l.due.Sub(now); ahead >= 10*time.Millisecond {
		wait.Sleep(ctx, ahead)
	}
	return ctx.Err()
}
