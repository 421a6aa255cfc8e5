package localpool

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/internal/wait"
	"ringo/storage/block"
	"ringo/storage/catalog"
	"ringo/storage/clusterpool"
	"ringo/storage/pool"
	"ringo/testkit/tier"
)

const (
	// The guest writes the first block of each stripe.
	stripe     = 128 << 10
	wideSize   = 4 * mib
	narrowSize = mib
)

// stripes has the last flushed byte of each stripe of the volume web. The write after it may have landed too.
type stripes [wideSize / stripe]byte

func writeStripe(d block.Disk, n int, b byte) error {
	return block.WriteAt(d, bytes.Repeat([]byte{b}, 4096), uint64(n)*stripe)
}

// makeScatteredClone makes the linked clone web, whose start lies in its last slabs. It has the snapshot old.
func (s *server) makeScatteredClone() (flushed stripes) {
	t, p := s.t, s.volumes()
	s.create("template", narrowSize, 7)
	require.NoError(t, p.Seal("template"))
	require.NoError(t, p.Copy("template", "web", pool.CopyOptions{}))
	require.NoError(t, p.ResizeKeeping("web", wideSize))
	d, err := p.Volume("web")
	require.NoError(t, err)
	require.NoError(t, block.WriteAt(d, bytes.Repeat([]byte{9}, wideSize-narrowSize), narrowSize))
	for n := range slices.Backward(flushed[:]) {
		require.NoError(t, writeStripe(d, n, 1))
		flushed[n] = 1
	}
	require.NoError(t, s.capture("web@old"))
	require.NoError(t, block.Sync(d))
	require.NoError(t, d.Close())
	return flushed
}

func (s *server) capture(name string) error {
	c, err := s.volumes().Capture(pool.Pair{Volume: "web", Snapshot: name})
	if err != nil {
		return err
	}
	return c.Commit()
}

// shrinkUnderLoad shrinks web, replaces its snapshot, and lets its guest write until it has returned half of its slabs.
func (s *server) shrinkUnderLoad(ctx context.Context, flushed *stripes) (err error) {
	if s.pool, err = Open(s.env(), "tank", s.id, 0); err != nil {
		return err
	}
	m, p := s.pool.Manager, s.volumes()
	defer context.AfterFunc(ctx, m.Close)()
	d, err := p.OpenForVM("web", catalog.Holder{Kind: catalog.LocalVM, Name: "web"}, clusterpool.Definition{})
	if err != nil {
		return err
	}
	defer d.Close()
	length := func() uint32 { return m.State().Find("tank", "web").Length }
	before, turn := length(), 0
	count := func() error {
		turn = (turn + 1) % (narrowSize / stripe)
		err := errors.Join(writeStripe(d, turn, flushed[turn]+1), block.Sync(d))
		if err == nil {
			flushed[turn]++
		}
		return err
	}
	for _, step := range []func() error{
		func() error { return p.ResizeKeeping("web", narrowSize) },
		func() error { return s.capture("web@new") },
		func() error { return p.Delete("web@old") },
	} {
		if err := errors.Join(step(), count()); err != nil {
			return err
		}
	}
	for i := 0; i < 20 && length() > before/2 && wait.Sleep(ctx, 15*time.Second); i++ {
		if err := count(); err != nil {
			return err
		}
	}
	if length() > before/2 {
		return fmt.Errorf("web still has %d of %d slabs", length(), before)
	}
	return count()
}

// requireStripes checks the part of a volume or snapshot that no shrink has cut off.
func (s *server) requireStripes(name string, least, most stripes) {
	d, err := s.volumes().Volume(name)
	require.NoError(s.t, err)
	data := make([]byte, narrowSize)
	require.NoError(s.t, block.ReadAt(d, data, 0), name)
	require.NoError(s.t, d.Close())
	for n := range narrowSize / stripe {
		written, inherited := data[n*stripe:][:4096], data[n*stripe:][4096:stripe]
		for _, b := range written {
			if b < least[n] || b > most[n]+1 {
				s.t.Fatalf("stripe %d of %s has %d, want %d to %d", n, name, b, least[n], most[n]+1)
			}
		}
		require.Equal(s.t, len(inherited), bytes.Count(inherited, []byte{7}), "stripe %d of %s", n, name)
	}
}

func TestPowerCutsWhileACloneShrinks(t *testing.T) {
	for n, over := 1, false; !over; n += tier.Pick(131, 23, 1) {
		t.Run(fmt.Sprint(n), func(t *testing.T) {
			onServer(t, 2, 2, 2, func(s *server) {
				first := s.makeScatteredClone()
				flushed := first
				powered, restore := s.cutAt(n)
				err := s.shrinkUnderLoad(powered, &flushed)
				if over = powered.Err() == nil; over {
					require.NoError(s.t, err)
				}
				restore()

				s.boot(0, 1)
				s.requireStripes("web", flushed, flushed)
				for _, snapshot := range s.pool.Manager.State().Find("tank", "web").Snapshots {
					s.requireStripes("web@"+snapshot.Name, first, first)
				}
				s.awaitWhole()
				for _, l := range s.pool.Manager.State().LUNs {
					require.Zero(s.t, l.Errors, l.Name)
				}
			})
		})
		over = over || t.Failed()
	}
}
