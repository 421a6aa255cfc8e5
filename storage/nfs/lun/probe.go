package lun

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"math/rand/v2"
	"sync"
	"sync/atomic"

	"ringo/storage/block"
	"ringo/storage/nfs/nfs4"
	"ringo/storage/nfs/proto"
)

const (
	// probeRounds is how many times a server must pass the probe if it never delays the replacement.
	probeRounds = 8
	// probeStreams is how many requests of the victim are in flight.
	probeStreams = 4
)

// ProbeDrain implements block.Registry. It replaces a client that is busy writing to a sector, and reads the sector
// in the same request. If the sector changes afterwards, a write has outlived its client.
func (r *Registry) ProbeDrain(ctx context.Context, offset uint64) error {
	l := r.link.Load()
	for range probeRounds {
		if waited, err := r.probeOnce(ctx, l, offset); waited || err != nil {
			return err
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
	v := &victim{data: l.data, offset: offset, busy: make(chan struct{}), stamp: rand.Uint64()}
	if v.Session, err = nfs4.OpenMinor(ctx, conn, owner, l.Session.Minor()); err != nil {
		return false, err
	}
	defer v.stop()
	then, now := make([]byte, sector), make([]byte, sector)
	begin := sync.OnceFunc(func() { v.begin(ctx) })
	err = replaceClient(ctx, l.Session, owner, func(c nfs4.Claim) error {
		begin()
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
	busy     chan struct{} // closed with the first answer
	stopping atomic.Bool
	streams  sync.WaitGroup
	errs     [probeStreams]error
}

// begin starts the writes, and returns when the server has answered the first.
func (v *victim) begin(ctx context.Context) {
	answered := sync.OnceFunc(func() { close(v.busy) })
	for i := range v.errs {
		v.streams.Go(func() {
			for v.errs[i] == nil && !v.stopping.Load() {
				v.errs[i] = v.write(ctx)
				answered()
			}
			if status := proto.StatusOf(v.errs[i]); status.SessionLost() || status == proto.ErrDelay {
				v.errs[i] = nil
			}
		})
	}
	<-v.busy
}

// write sends one request with as many writes as it can have.
func (v *victim) write(ctx context.Context) error {
	var c nfs4.Compound
	v.Begin(&c)
	c.PutFH(v.data)
	content := make([]byte, sector)
	for range v.MaxOps() - 1 {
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
