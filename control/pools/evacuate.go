package pools

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"time"

	"ringo/api/errcode"
	"ringo/api/errcode/remedy"
	v1 "ringo/api/v1"
	"ringo/control/fault"
	"ringo/control/user/users"
	"ringo/internal/wait"
	"ringo/storage/catalog"
	"ringo/storage/clusterpool"
)

// Evacuate starts to move all copies off the named LUNs. Like the other operations in this file, it returns the
// state of the affected LUNs.
func (p *Manager) Evacuate(ctx context.Context, pool string, names []string) ([]v1.PoolLUN, error) {
	return p.changeLUNs(ctx, pool, names, (*clusterpool.Manager).Evacuate)
}

// Fail takes LUNs out of use, and has their copies rebuilt.
func (p *Manager) Fail(ctx context.Context, pool string, names []string) ([]v1.PoolLUN, error) {
	return p.changeLUNs(ctx, pool, names, (*clusterpool.Manager).Fail)
}

// Activate returns LUNs to service after Evacuate, Fail or Replace.
func (p *Manager) Activate(ctx context.Context, pool string, names []string) ([]v1.PoolLUN, error) {
	return p.changeLUNs(ctx, pool, names, (*clusterpool.Manager).Activate)
}

func (p *Manager) changeLUNs(ctx context.Context, pool string, names []string, change func(*clusterpool.Manager, context.Context, string, ...string) error) ([]v1.PoolLUN, error) {
	m, err := p.existing(pool)
	if err != nil {
		return nil, err
	}
	ids, err := m.FindLUNs(pool, names)
	if err == nil {
		err = change(m, ctx, pool, names...)
	}
	return p.Volumes.LUNsWithProgress(pool, ids...), err
}

// Rebuild starts to rebuild the copies on unreachable LUNs without further delay.
func (p *Manager) Rebuild(ctx context.Context, pool string) ([]v1.PoolLUN, error) {
	m, err := p.existing(pool)
	if err != nil {
		return nil, err
	}
	ids, err := m.Rebuild(ctx, pool)
	return p.Volumes.LUNsWithProgress(pool, ids...), err
}

// Replace starts to move a LUN's copies to a successor. It first adds the successor to the pool if necessary.
func (p *Manager) Replace(ctx context.Context, u users.User, pool string, r v1.ReplaceLUN) ([]v1.PoolLUN, error) {
	m, err := p.existing(pool)
	if err != nil {
		return nil, err
	}
	old, err := m.FindLUN(pool, r.LUN)
	if err = cmp.Or(err, m.CanMoveCopies()); err != nil {
		return nil, err
	}
	next := v1.AddLUN{LUN: cmp.Or(r.New, old.String()), Erase: r.Erase}
	if old.Node == "" && next.LUN == old.Name && m.IsBlank(old) { // a pool cannot hold the same SAN LUN name twice, so remove it first
		if err := m.RemoveLUN(ctx, pool, r.LUN); err != nil {
			return nil, err
		}
		return nil, p.Add(ctx, u, pool, next)
	}
	successor, err := p.addSuccessor(ctx, u, m, old, next)
	if err != nil {
		return nil, err
	}
	if err := m.Replace(ctx, old, successor.ID); err != nil {
		e := fault.Describe("", err)
		e.Found += "; " + m.State().NameOf(successor) + " stays in the pool"
		return nil, e
	}
	return p.Volumes.LUNsWithProgress(pool, old.ID), nil
}

// catalogWait is how long this node waits to learn of a LUN that another node has added.
const catalogWait = 10 * time.Second

// addSuccessor adds the LUN that replaces old, or finds it in the pool. It tries to add the LUN before it searches
// by name, because the pool records disks under names that may since have changed.
func (p *Manager) addSuccessor(ctx context.Context, u users.User, m *clusterpool.Manager, old *catalog.LUN, a v1.AddLUN) (*catalog.LUN, error) {
	before := m.State()
	find := func(which func(*catalog.LUN) bool) *catalog.LUN {
		all := m.State().LUNsOf(old.Pool)
		if i := slices.IndexFunc(all, func(l *catalog.LUN) bool { return l.ID != old.ID && l.Adder == "" && which(l) }); i >= 0 {
			return all[i]
		}
		return nil
	}
	if l := find(func(l *catalog.LUN) bool { return l.TaggedName() == a.LUN }); l != nil {
		return l, nil
	}
	if err := p.Add(ctx, u, old.Pool, a); err != nil {
		e := fault.Describe("", err)
		answers := func(l *catalog.LUN) bool { return strings.EqualFold(l.String(), a.LUN) && !m.Route(l.ID).Failed }
		// Only a local pool keeps the names of its disks up to date.
		if e.Code != errcode.InUse && e.Code != errcode.Exists && old.Node != catalog.LocalNode {
			return nil, e
		}
		if l := find(answers); l != nil {
			return l, nil
		}
		if answers(old) {
			e.Advise("name the successor; or, to use the same slot, evacuate or fail " + a.LUN + ", swap it, and repeat this")
		} else if old.Node == "" && a.LUN == old.Name {
			return nil, e.Code.Suggest(e.Found, remedy.NameSuccessorOrRemoveLUN.ForItem(old.Pool, old.Name))
		}
		return nil, e
	}
	for end := time.Now().Add(catalogWait); ; {
		if l := find(func(l *catalog.LUN) bool { return before.LUNs[l.ID] == nil }); l != nil {
			return l, nil
		}
		if time.Now().After(end) || !wait.Sleep(ctx, catalogWait/100) {
			return nil, errcode.PeerFailed.New(a.LUN+" was added, but this node has not learned of it yet", "repeat the command")
		}
	}
}
