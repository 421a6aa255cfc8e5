package pools

import (
	"context"
	"errors"
	"slices"
	"time"

	"ringo/api/errcode"
	"ringo/api/errcode/remedy"
	"ringo/control/fault"
	"ringo/internal/wait"
	"ringo/storage/block"
	"ringo/storage/catalog"
	"ringo/storage/clusterpool"
	"ringo/storage/clusterpool/fenceprobe"
	"ringo/storage/clusterpool/slab"
)

func errSize() error { return fault.Field("size", "only a LUN on an NFS share is made with a size") }

// withNumbers expands the bare name of a share to SHARE/1, its first LUN.
func (p *Manager) withNumbers(luns ...string) []string {
	luns = slices.Clone(luns)
	for i, name := range luns {
		if b := p.Node.Config.Bundle(); b != nil && b.Share(name) != nil {
			luns[i] += "/1"
		}
	}
	return luns
}

func (p *Manager) onShare(lun string) bool {
	b := p.Node.Config.Bundle()
	if b == nil {
		return false
	}
	s, _, ok := b.PoolUnit(lun)
	return ok && s.IsShare()
}

// addOnShare creates the files of a LUN on a share, and adds the LUN to a pool. If the pool already has the LUN,
// addOnShare grows it.
func (p *Manager) addOnShare(ctx context.Context, m *clusterpool.Manager, pool string, n clusterpool.NewLUN, size uint64) error {
	if size != 0 && hasLUN(m, pool, &catalog.LUN{Name: n.Name}) {
		if _, err := p.Node.SAN.Create(ctx, n.Name, size); err != nil {
			return err
		}
		return awaitGrowth(ctx, m, pool, n.Name, size)
	}
	made, err := p.Node.SAN.Create(ctx, n.Name, size)
	if err != nil {
		return err
	}
	// Delete the files only after these two errors. After any other, another node may have added the LUN
	// meanwhile.
	if err = m.AddLUN(ctx, pool, n); made && (errors.Is(err, block.ErrLateWrite) || errors.Is(err, fenceprobe.ErrNotEnforced)) {
		_ = p.Node.SAN.Delete(context.WithoutCancel(ctx), n.Name) // a leftover empty LUN does no harm
	}
	return err
}

// growthTimeout is how long the pool may take to notice that a LUN has grown.
const growthTimeout = 30 * time.Second

func awaitGrowth(ctx context.Context, m *clusterpool.Manager, pool, name string, size uint64) error {
	ctx, cancel := context.WithTimeout(ctx, growthTimeout)
	defer cancel()
	for {
		l, err := m.FindLUN(pool, name)
		if p := m.State().Pools[pool]; err != nil || p == nil || l.Slabs >= slab.Size(p.Slab).Count(size>>20<<20) {
			return err
		}
		if !wait.Sleep(ctx, 100*time.Millisecond) {
			return errcode.Timeout.Suggest("the file of "+name+" has grown, and the pool has not noticed that yet", remedy.ShowRoutes.For(pool))
		}
	}
}
