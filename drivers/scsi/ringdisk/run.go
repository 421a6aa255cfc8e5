package ringdisk

import (
	"context"
	"encoding/binary"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"ringo/internal/scsiring"
)

// listInterval is the least time between two listings of the paths.
const listInterval = 200 * time.Millisecond

// scanLimit is how long the first scan waits for a path's probe. A disk that is found later is added then.
const scanLimit = 45 * time.Second

// Run is the disk side of one life of a driver VM.
type Run struct {
	// Queues go to the VM as machine.Backends.SCSIRings.
	Queues []*scsiring.Queue

	card    *Card
	life    context.Context
	end     context.CancelFunc
	work    sync.WaitGroup
	changed chan struct{}
	scanned chan struct{}
	rescans chan chan struct{} // gives a channel that is closed after the next rescan

	used, notReset atomic.Bool
}

// Start begins a run. The last one must have been closed, and the card reset since. fail is called
// when the driver VM has to be restarted; it must not block.
func (c *Card) Start(fail func(error)) *Run {
	r := &Run{card: c, changed: make(chan struct{}, 1), scanned: make(chan struct{}), rescans: make(chan chan struct{})}
	r.life, r.end = context.WithCancel(context.Background())
	events := scsiring.Events{Failed: fail, PathsChanged: func() {
		select {
		case r.changed <- struct{}{}:
		default:
		}
	}}
	events.Slow = func(err error) { c.config.Log("%s: %v; waiting for its driver's recovery", c.config.Name, err) }
	for range c.config.Queues {
		r.Queues = append(r.Queues, scsiring.NewQueue(events))
	}
	r.work.Go(r.tick)
	r.work.Go(r.followPaths)
	r.work.Go(r.serveRescans)
	return r
}

// Scanned is closed when all paths of the driver VM's first list have been probed, or after scanLimit.
func (r *Run) Scanned() <-chan struct{} { return r.scanned }

// Close takes the commands back from a driver VM that has stopped, after the reset of its card. They
// wait for the next run.
func (r *Run) Close() {
	r.end()
	for _, q := range r.Queues {
		q.Close()
	}
	r.work.Wait()
	r.card.setRestarting(!r.notReset.Load())
}

// Abandon closes the run of a card that could not be reset, and so may still execute its commands. It reports whether a
// disk or a SAN has used the run.
func (r *Run) Abandon() (used bool) {
	r.notReset.Store(true)
	r.Close()
	return r.used.Load()
}

// sleep reports whether the time has passed before the context ended.
func sleep(ctx context.Context, d time.Duration) bool {
	select {
	case <-ctx.Done():
		return false
	case <-time.After(d):
		return true
	}
}

func (r *Run) tick() {
	for sleep(r.life, time.Second) {
		for _, q := range r.Queues {
			q.Tick()
		}
	}
}

// execute runs a command on the first queue.
func (r *Run) execute(request scsiring.Request, data []byte) *scsiring.Reply {
	done := make(chan struct{})
	request.Length, request.Timeout = uint32(len(data)), commandTimeout
	c := &scsiring.Command{Request: request, Pieces: [][]byte{data}, Clear: true, Done: func() { close(done) }}
	r.Queues[0].Submit(c)
	<-done
	return &c.Reply
}

func (r *Run) list() ([]scsiring.PathInfo, error) {
	size := binary.Size(scsiring.PathInfo{})
	data := make([]byte, scsiring.MaxPaths*size)
	reply := r.execute(scsiring.Request{Op: scsiring.OpList}, data)
	if reply.Outcome != scsiring.Answered {
		return nil, fmt.Errorf("%w: it does not list its disks", scsiring.ErrProtocol)
	}
	paths := make([]scsiring.PathInfo, (len(data)-int(reply.Residual))/size)
	_, err := binary.Decode(data, binary.LittleEndian, paths)
	return paths, err
}

// followPaths keeps a goroutine for each path that the driver VM lists.
func (r *Run) followPaths() {
	known := map[uint32]context.CancelFunc{}
	// A removed path keeps its goroutine until its commands are back, so their number needs a limit.
	room := make(chan struct{}, 2*scsiring.MaxPaths)
	for first := true; first || sleep(r.life, listInterval); first = false {
		select {
		case <-r.life.Done():
			return
		case <-r.changed:
		}
		list, err := r.list()
		if err != nil {
			r.Queues[0].Fail(err)
			return
		}
		r.card.config.Fabric.setPorts(r, list)
		var probed sync.WaitGroup
		listed := map[uint32]context.CancelFunc{}
		for _, info := range list {
			if info.ID == 0 || listed[info.ID] != nil {
				continue
			}
			listed[info.ID] = known[info.ID]
			if known[info.ID] != nil {
				delete(known, info.ID)
				continue
			}
			select {
			case room <- struct{}{}:
			default:
				r.Queues[0].Fail(fmt.Errorf("%w: its paths change without end", scsiring.ErrProtocol))
				return
			}
			present, remove := context.WithCancel(r.life)
			listed[info.ID] = remove
			probed.Add(1)
			r.work.Go(func() {
				r.follow(present, info, sync.OnceFunc(probed.Done))
				<-room
			})
		}
		for _, remove := range known {
			remove()
		}
		known = listed
		if first {
			r.work.Go(func() {
				scanned := sync.OnceFunc(func() { close(r.scanned) })
				defer time.AfterFunc(scanLimit, scanned).Stop()
				probed.Wait()
				r.card.setRestarting(false)
				scanned()
			})
		}
	}
}
