package san

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"ringo/node/health"
	nfslun "ringo/storage/nfs/lun"
	"ringo/storage/share"
)

// releaser is the name under which Release uses a LUN.
const releaser = "the release of its reservation"

// A share that holds a pool's LUN counts as almost full from almostFullPercent on, and as full with less than fullBytes
// free.
const almostFullPercent, fullBytes = 90, 16 << 20

var errOnlyInPools = errors.New("a LUN on a share serves only a cluster pool")

func (m *Manager) nfsConfig(u *lun) nfslun.Config {
	return nfslun.Config{Share: share.Config{Address: u.san.NFS, Dial: m.env.DialNAS}, Number: u.number}
}

// onShare runs an operation on the files of a LUN on a share. It outlasts the grace period of a NAS that has just
// started. One that does not answer fails it within seconds.
func (m *Manager) onShare(ctx context.Context, name string, f func(context.Context, nfslun.Config) error) error {
	u, err := m.find(name, "")
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, share.DefaultTimeout)
	defer cancel()
	if err := f(ctx, m.nfsConfig(u)); err != nil {
		return fmt.Errorf("%w: LUN %s: %w", ErrUnavailable, name, err)
	}
	return nil
}

// Create creates a LUN on a share, or grows it. With size 0, a new LUN gets the share's free space.
func (m *Manager) Create(ctx context.Context, name string, size uint64) (made bool, err error) {
	err = m.onShare(ctx, name, func(ctx context.Context, c nfslun.Config) (err error) {
		made, err = nfslun.Create(ctx, c, size)
		return err
	})
	return made, err
}

// Delete removes the files of a LUN on a share.
func (m *Manager) Delete(ctx context.Context, name string) error {
	return m.onShare(ctx, name, nfslun.Delete)
}

func (m *Manager) releaseOnShare(ctx context.Context, name string, inUse func(keys []uint64) error) error {
	ctx, cancel := context.WithTimeout(ctx, reserveTime)
	defer cancel()
	r, free, err := m.OpenRegistry(ctx, name, releaser, 0)
	if err != nil {
		return err
	}
	f, err := r.Fences(ctx)
	if err == nil {
		err = inUse(f.Keys)
	}
	if err == nil {
		err = r.(*nfslun.Registry).Release(ctx)
	}
	if err == nil && len(f.Keys) > 0 {
		m.env.Log.Warnf("LUN %s: the reservation keys %#x were removed", name, f.Keys)
	}
	return errors.Join(err, free())
}

// ShareShortage returns a message if a share that holds a LUN of the pool is full or almost full, and otherwise "".
func (m *Manager) ShareShortage(pool string) string {
	for _, p := range m.fullShares() {
		if p.Object == "pool "+pool {
			return p.Text
		}
	}
	return ""
}

// fullShares reports the shares that are full or almost full. A LUN is a sparse file, so other data can fill its share
// while the pool still shows free space.
func (m *Manager) fullShares() (all []health.Problem) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, u := range m.all {
		r, ok := u.device.(*nfslun.Registry)
		if !ok {
			continue
		}
		switch s := r.Space(); {
		case s.Total == 0:
		case s.Free < fullBytes:
			all = append(all, health.Criticalf(health.PoolFull, u.user, "the share %s under %s is full, so writes fail or wait; make room on the NAS", u.san.Name, u.user))
		case s.Free < s.Total/100*(100-almostFullPercent):
			all = append(all, health.Warningf(health.PoolAlmostFull, u.user, "the share %s under %s is over %d %% full", u.san.Name, u.user, almostFullPercent))
		}
	}
	slices.SortFunc(all, func(a, b health.Problem) int { return strings.Compare(a.Text, b.Text) })
	return slices.CompactFunc(all, func(a, b health.Problem) bool { return a.Text == b.Text })
}
