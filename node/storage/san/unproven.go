package san

import (
	"context"
	"errors"
	"slices"
	"strings"

	"ringo/api/errcode/remedy"
	"ringo/node/health"
	"ringo/storage/block"
	nfslun "ringo/storage/nfs/lun"
)

// aborts is the record of a LUN, which is kept while the LUN is closed.
type aborts struct {
	block.AbortRecord
	// name is the name under which the LUN was last opened. Manager.mu guards it and onShare.
	name    string
	onShare bool
}

// abortsOf returns the record for a connection to a LUN. A probe has none.
func (m *Manager) abortsOf(u *lun, instance int) *block.AbortRecord {
	if instance != 0 {
		return nil
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	a := m.aborts[u.unit()]
	if a == nil {
		a = new(aborts)
		m.aborts[u.unit()] = a
	}
	a.name, a.onShare = u.name, u.san.IsShare()
	return &a.AbortRecord
}

// closeAfterAbort closes a LUN whose Fence has failed. While an abort is running, the LUN stays open in the
// background: if the target's answer were lost, the next Fence would need an administrator.
func (m *Manager) closeAfterAbort(u *lun) error {
	var done <-chan struct{}
	if d, ok := u.disk.(interface{ RunningAbort() <-chan struct{} }); ok {
		done = d.RunningAbort()
	}
	if done == nil {
		return m.close(u)
	}
	u.aborting.Store(true)
	go func() {
		select {
		case <-done:
		case <-m.env.Life.Done():
		}
		_ = m.close(u) // nothing was written
	}()
	return nil
}

func (m *Manager) unprovenFences() (all []health.Problem) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, a := range m.aborts {
		if err := a.Err(); err != nil && a.onShare && !errors.Is(err, nfslun.ErrOtherServer) {
			all = append(all, health.Criticalf(health.FenceUnproven, "lun "+a.name, "the users of LUN %s wait: %v; if this lasts, restart the NFS service of the NAS", a.name, err))
		} else if err != nil {
			p := health.Criticalf(health.FenceUnproven, "lun "+a.name, "the users of LUN %s wait: %v", a.name, err)
			all = append(all, p.Suggest(remedy.ReleaseUnprovenLUN.For(a.name)))
		}
	}
	slices.SortFunc(all, func(a, b health.Problem) int { return strings.Compare(a.Text, b.Text) })
	return all
}

// waive accepts the unproven aborts of a LUN on the administrator's word, and reports whether it had any.
func (m *Manager) waive(ctx context.Context, name string, d device) (bool, error) {
	ctx, cancel := context.WithTimeout(ctx, reserveTime)
	defer cancel()
	waived, err := d.WaiveAborts(ctx)
	if errors.Is(err, block.ErrUnsupported) {
		return false, nil
	}
	if waived {
		m.env.Log.Warnf("LUN %s: an administrator has confirmed that no write of a fenced node is still running", name)
	}
	return waived, err
}

// inUse returns the device of a LUN that has a user, or nil.
func (m *Manager) inUse(name string) device {
	u, err := m.find(name, "")
	if err != nil {
		return nil
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, o := range m.all {
		if o.unit() == u.unit() && o.user != prober {
			return o.device
		}
	}
	return nil
}
