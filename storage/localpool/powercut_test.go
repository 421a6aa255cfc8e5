package localpool

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/internal/wait"
	"ringo/storage/block"
	"ringo/storage/catalog"
	"ringo/storage/clusterpool"
	"ringo/storage/faulty"
	"ringo/testkit/tier"
)

// cutAt gives all disks a volatile cache, and cuts their power at the nth change from now. The context ends then.
func (s *server) cutAt(n int) (powered context.Context, restore func()) {
	s.shutDown()
	powered, cut := context.WithCancel(s.t.Context())
	s.t.Cleanup(cut)
	var mu sync.Mutex
	var caches []*faulty.Disk
	seed := uint64(n)
	for _, d := range s.disks {
		caches = append(caches, faulty.New(d.data, faulty.Options{Seed: seed}))
		d.Injector = &faulty.Injector{Disk: caches[len(caches)-1], Before: func(r *block.Request) error {
			mu.Lock()
			defer mu.Unlock()
			if r.Op != block.Read {
				n--
			}
			if n > 0 {
				return nil
			}
			cut()
			return block.ErrGone
		}}
	}
	return powered, func() {
		s.shutDown()
		for i, d := range s.disks {
			d.load(caches[i].AfterCut())
		}
	}
}

// swapDisks replaces the first disk by the third, and the second by the fourth. It counts up in the volume web meanwhile.
func (s *server) swapDisks(ctx context.Context, flushed *byte) (err error) {
	if s.pool, err = Open(s.env(), "tank", s.id, 0); err != nil {
		return err
	}
	m := s.pool.Manager
	d, err := s.volumes().Volume("web")
	if err != nil {
		return err
	}
	defer d.Close()
	defer context.AfterFunc(ctx, m.Close)()
	count := func() error {
		err := errors.Join(block.WriteAt(d, bytes.Repeat([]byte{*flushed + 1}, 4096), 0), block.Sync(d))
		if err == nil {
			*flushed++
		}
		return err
	}
	until := func(done func(*catalog.State) bool) (err error) {
		for err == nil && !done(m.State()) && wait.Sleep(ctx, time.Second) {
			err = count()
		}
		return errors.Join(err, ctx.Err())
	}
	add := func(name string) error {
		return m.AddLUN(ctx, "tank", clusterpool.NewLUN{Name: name, Local: true, Erase: true})
	}
	for _, step := range []func() error{
		count,
		func() error { return add("nvme2") },
		func() error { return m.Replace(ctx, m.State().LUNs[s.disks[0].header().LUN], s.disks[2].header().LUN) },
		func() error { return until(func(s *catalog.State) bool { return len(s.LUNs) == 2 }) },
		func() error { return add("nvme3") },
		func() error { return m.Fail(ctx, "tank", "nvme1") },
		func() error {
			return until(func(c *catalog.State) bool { return c.SlabsToMove(s.disks[1].header().LUN) == 0 })
		},
		func() error { return m.RemoveLUN(ctx, "tank", "nvme1") },
		count,
	} {
		if err := step(); err != nil {
			return err
		}
	}
	return nil
}

func TestPowerCutsWhileDisksAreSwapped(t *testing.T) {
	tier.Long(t)
	for n, over := 1, false; !over; n += 37 {
		t.Run(fmt.Sprint(n), func(t *testing.T) {
			onServer(t, 4, 2, 2, func(s *server) {
				s.create("web", 64<<10, 1)
				s.create("idle", 64<<10, 9)
				flushed := byte(1)
				powered, restore := s.cutAt(n)
				err := s.swapDisks(powered, &flushed)
				if over = powered.Err() == nil; over {
					require.NoError(s.t, err)
				}
				restore()
				s.boot(0, 1, 2, 3)
				require.Contains(s.t, []byte{flushed, flushed + 1}, s.mark("web", 0))
				require.EqualValues(s.t, 9, s.mark("idle", 0))
				time.Sleep(20 * time.Second) // an interrupted replacement goes on
				s.awaitWhole()
				for _, l := range s.pool.Manager.State().LUNs {
					require.Zero(s.t, l.Errors, l.Name)
					require.Empty(s.t, l.Adder)
				}
			})
		})
		over = over || t.Failed()
	}
}
