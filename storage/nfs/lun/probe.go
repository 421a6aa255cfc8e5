package lun

import (
	"bytes"
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"math/rand/v2"
	"sync"
	"sync/atomic"

	"ringo/internal/wait"
	"ringo/storage/block"
	"ringo/storage/nfs/nfs4"
	"ringo/storage/nfs/proto"
)

const (
	// probeRounds is how many times a server must pass the probe if it never delays the replacement.
	probeRounds = 8
	// maxIdleRounds is how many rounds are repeated because their victim could not write.
	maxIdleRounds = 16
	// probeStreams is how many requests of the victim are in flight.
	probeStreams = 4
)

var (
	errIdleVictim     = errors.New("the server is too busy to take the writes that test its fence")
	errSeveralServers = errors.New("the share's address leads to several NFS servers, which cannot fence each other's clients; give the address of one")
)

// ProbeDrain implements block.Registry. It replaces a client that is busy writing to a sector, and reads the sector
// in the same request. If the sector changes afterwards, a write has outlived its client.
func (r *Registry) ProbeDrain(ctx context.Context, offset uint64) error {
	l := r.link.Load()
	for passed, idle := 0, 0; passed < probeRounds; {
		waited, err := r.probeOnce(ctx, l, offset)
		switch {
		case errors.Is(err, errIdleVictim) && idle < maxIdleRounds && wait.Sleep(ctx, lastPause):
			idle++
		case waited || err != nil:
			return err
		default:
			passed++
		}
	}
	return nil
}

// probeOnce runs one round of the probe. waited says that the server has delayed the replacement.
func (r *Registry) probeOnce(ctx context.Context, l *link, offset uint64) (waited bool, err error) {
	conn, err := r.config.Load().server().Dial(ctx)
	if err != nil {
		return false, err
	}
	defer conn.Close()
	owner := l.owner(rand.Uint64() >> 2) // no route has this key, since their upper bits are 01
	v := &victim{data: l.data, offset: offset, stamp: rand.Uint64()}
	if v.Session, err = nfs4.OpenMinor(ctx, conn, owner, l.Session.Minor()); err != nil {
		return false, err
	}
	if v.Server() != l.Session.Server() {
		v.Destroy(ctx)
		return false, errSeveralServers
	}
	// The victim begins before the claim, since a server may end the old client as early as that.
	if !v.begin(ctx) {
		err = cmp.Or(v.stop(), errIdleVictim)
		v.Destroy(ctx)
		return false, err
	}
	then, now := make([]byte, sector), make([]byte, sector)
	err = replaceClient(ctx, l.Session, owner, func(c nfs4.Claim) error {
		err := l.Session.Confirm(ctx, c, l.data, then, offset)
		v.stopping.Store(true)
		waited = waited || errors.Is(err, proto.ErrDelay)
		return err
	})
	if err = errors.Join(err, v.stop()); err != nil {
		return false, err
	}
	if _, _, err := l.Read(ctx, l.data, now, offset); err != nil {
		return false, err
	}
	if !bytes.Equal(then, now) {
		return false, block.ErrLateWrite
	}
	return waited, nil
}

// victim is a client that keeps writing new contents to one sector.
type victim struct {
	*nfs4.Session
	data     proto.Handle
	offset   uint64
	stamp    uint64
	writes   atomic.Uint64
	stopping atomic.Bool
	streams  sync.WaitGroup
	errs     [probeStreams]error
}

// begin starts the writes, and returns when the server has answered the first. It reports whether that has succeeded.
func (v *victim) begin(ctx context.Context) bool {
	first := make(chan bool, 1)
	var once sync.Once
	for i := range v.errs {
		// The streams' requests differ in length, so that they do not all end at the same moment.
		writes := max(v.MaxOps()-1-i, 1)
		v.streams.Go(func() {
			for v.errs[i] == nil && !v.stopping.Load() {
				v.errs[i] = v.write(ctx, writes)
				once.Do(func() { first <- v.errs[i] == nil })
			}
			if status := proto.StatusOf(v.errs[i]); status.SessionLost() || status == proto.ErrDelay {
				v.errs[i] = nil
			}
		})
	}
	return <-first
}

// write sends one request with several writes.
func (v *victim) write(ctx context.Context, writes int) error {
	var c nfs4.Compound
	v.Begin(&c)
	c.PutFH(v.data)
	content := make([]byte, sector)
	for range writes {
		binary.BigEndian.PutUint64(content, v.stamp+v.writes.Add(1))
		c.WriteCopy(v.offset, content, true)
	}
	return v.Do(ctx, &c)
}

// stop returns when all requests have their answers.
func (v *victim) stop() error {
	v.stopping.Store(true)
	v.streams.Wait()
	return errors.Join(v.errs[:]...)
}
