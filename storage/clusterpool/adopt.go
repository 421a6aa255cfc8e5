package clusterpool

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"ringo/api/errcode"
	"ringo/api/errcode/remedy"
	"ringo/internal/release"
	"ringo/internal/wait"
	"ringo/storage/block"
	"ringo/storage/catalog"
	"ringo/storage/clusterpool/slab"
	"ringo/storage/clusterpool/unlock"
	"ringo/storage/pool"
)

// ErrIncomplete says that an adoption would lose or outdate volumes, so a person has to decide.
var ErrIncomplete = errcode.Conflict.New("not all of the pool was found", "")

// AdoptLUN takes a LUN of a pool from the cluster that has it, which is fenced if it still lives. The
// pool gets the name here. When all its LUNs are taken, Adopt finds its volumes.
func (m *Manager) AdoptLUN(ctx context.Context, name string, n NewLUN) error {
	if err := CheckPoolName(name); err != nil {
		return err
	}
	n.Erase = false
	c, err := m.openCandidate(ctx, name, n)
	if err != nil {
		return err
	}
	if err := c.unlock(n.RecoveryKey); err != nil {
		return errors.Join(errcode.About(c.String(), err), c.free())
	}
	if err := c.enterPool(ctx); err != nil {
		return errors.Join(errcode.About(c.String(), err), c.free())
	}
	h := c.header
	h.Era++
	return c.add(ctx, h, 0, func() error {
		// The header comes first: a node that registers after the keys were read then finds it.
		if err := c.registry.Register(ctx, c.key(1)); err != nil {
			return err
		}
		if err := c.write(ctx, h.Write); err != nil {
			return err
		}
		if err := c.evict(ctx, func(uint64) bool { return true }); err != nil {
			return err
		}
		// A key that is missing makes the LUN reset, in case the last cluster died within a fence.
		return errors.Join(c.registry.Evict(ctx, c.key(2)), c.probe(ctx))
	})
}

// ErrNeedsRecoveryKey says that a LUN cannot be adopted, because this node lacks the key of its encrypted pool.
var ErrNeedsRecoveryKey = errcode.Locked.Suggest("its pool is encrypted, and the recovery key is missing", remedy.GiveRecoveryKey)

// unlock gets the key of the LUN's pool. It runs before the old cluster is fenced, so that a wrong recovery key does no
// harm. Further LUNs of the pool need no recovery key.
func (c *candidate) unlock(recoveryKey string) error {
	h, m := c.header, c.manager
	switch {
	case h == nil || h.KeyID == "" && recoveryKey == "":
		return nil
	case h.KeyID == "":
		return fmt.Errorf("%w: recovery-key: its pool is not encrypted", catalog.ErrInvalid)
	case recoveryKey != "":
		k, err := unlock.Open(&catalog.Pool{ID: h.Pool, Name: h.PoolName, Encryption: &catalog.Encryption{KeyID: h.KeyID}}, recoveryKey)
		if err == nil {
			m.keys.Add(k)
		}
		return err
	case m.keys.Await(m.life, h.KeyID) == nil:
		return ErrNeedsRecoveryKey
	}
	return nil
}

// enterPool enters the pool that the LUN's header names into the catalog, unless it is there.
func (c *candidate) enterPool(ctx context.Context) error {
	h, s := c.header, c.manager.State()
	if h == nil {
		return fmt.Errorf("%w: %w", catalog.ErrInvalid, slab.ErrNone)
	}
	if original := s.LUNs[h.LUN]; original != nil {
		return fmt.Errorf("%w: it is %s of pool %s, or a clone of it", catalog.ErrExists, original, original.Pool)
	}
	if p := s.Pools[c.Pool]; p != nil && p.ID == h.Pool && p.Adopting {
		return nil
	}
	for _, p := range s.Pools {
		switch {
		case p.ID == h.Pool && p.Adopting:
			return fmt.Errorf("%w: its pool is being adopted as %s", catalog.ErrExists, p.Name)
		case p.ID == h.Pool && h.Cluster == c.manager.env.Cluster:
			return fmt.Errorf("%w: its pool is %s here; erase it and add it", catalog.ErrExists, p.Name)
		case p.ID == h.Pool && p.Name == c.Pool:
			return fmt.Errorf("%w: pool %s was adopted without it; adopt it under another name to keep the volumes that only it has, or erase it and add it", catalog.ErrExists, p.Name)
		case p.Name == c.Pool:
			return fmt.Errorf("%w: it belongs to pool %q, and %s is another", catalog.ErrExists, h.PoolName, p.Name)
		}
	}
	p := &catalog.Pool{ID: h.Pool, Name: c.Pool, Copies: h.Copies, Era: h.Era + 1, Adopting: true}
	if h.KeyID != "" {
		if err := c.manager.Level().Require(release.Level04, "an encrypted pool"); err != nil {
			return err
		}
		p.Encryption = &catalog.Encryption{KeyID: h.KeyID}
	}
	return c.manager.propose(ctx, &catalog.Change{CreatePool: p})
}

// Adoption is the result of Adopt.
type Adoption struct {
	Volumes int // without those in the trash
	// Definitions holds the definitions of the VMs that last had the volumes, without duplicates and the newest first.
	// A VM has several if the cluster was lost while they changed.
	Definitions []string
	// Identities maps each definition to its VM's identity. Carriers maps it to the volumes in whose headers it was
	// found.
	Identities map[string]string
	Carriers   map[string][]string
	Warnings   []string
}

// Adopt reads the volumes of a pool from its LUNs. If a current copy of one is on a LUN that is missing,
// that may have gone on alone: only force goes on then, and also leaves out volumes that are damaged.
func (m *Manager) Adopt(ctx context.Context, name string, force bool) (*Adoption, error) {
	p := m.State().Pools[name]
	if p == nil || !p.Adopting {
		return nil, fmt.Errorf("pool %s: %w, or its adoption is complete", name, catalog.ErrNotFound)
	}
	key, err := m.Key(name)
	if err != nil {
		return nil, err
	}
	found, err := m.rebuild(ctx, p, m.opens)
	if err != nil {
		return nil, err
	}
	change, a := &catalog.Adopt{Pool: *p}, &Adoption{Identities: map[string]string{}, Carriers: map[string][]string{}}
	slices.SortStableFunc(found, func(a, b slab.Found) int {
		return cmp.Or(b.Defined.Compare(a.Defined), b.Generation.Compare(a.Generation))
	})
	sound, templates, needed := map[catalog.ID]bool{}, map[catalog.ID]bool{}, map[catalog.ID]bool{}
	for i := range found {
		f := &found[i]
		if err := m.Level().Require(release.Level04, "a volume with checksums"); err != nil && f.Checksums.Salt != 0 {
			return nil, fmt.Errorf("volume %s: %w", f.Name, err)
		}
		if key != nil {
			f.Definition = openDefinition(key, f.Definition)
		}
		if f.Damage == nil && (f.Key == "") != (key == nil) {
			f.Damage = errors.New("its header and its LUN's header disagree on encryption")
		}
		if twin := m.State().Volumes[f.ID]; twin != nil {
			f.Damage = fmt.Errorf("it is in pool %s already", twin.Pool)
		}
		sound[f.ID], templates[f.Base] = f.Damage == nil, true
		needed[f.Base] = needed[f.Base] || !f.InTrash
	}
	older, renamed := renameOlderNVRAM(found)
	for _, f := range found {
		if older[f.ID] && f.Damage != nil {
			continue
		}
		if f.Damage == nil && f.Base != 0 && !sound[f.Base] {
			f.Damage = errors.New("its template was not found")
		}
		if f.Damage != nil {
			a.Warnings = append(a.Warnings, fmt.Sprintf("volume %s cannot be used: %v", f.Name, f.Damage))
			continue
		}
		// The catalog seals a template before its headers do.
		f.Sealed = f.Sealed || templates[f.ID]
		if len(f.Missing) > 0 && !older[f.ID] {
			a.Warnings = append(a.Warnings, fmt.Sprintf("volume %s has a current copy on a LUN that is missing, or a damaged one, which may be newer", f.Name))
		}
		if f.InTrash && !needed[f.ID] {
			f.Trashed = max(time.Now().Unix(), 1)
		} else {
			a.addDefinition(&f)
		}
		f.Unreported = m.isFinal()
		change.Pool.Era, change.Volumes = max(change.Pool.Era, f.Era+1), append(change.Volumes, f.Volume)
	}
	if len(a.Warnings) > 0 && !force {
		return nil, fmt.Errorf("%w: %s; adopt its other LUNs too, or force it", ErrIncomplete, strings.Join(a.Warnings[:min(len(a.Warnings), 3)], "; "))
	}
	a.Warnings = slices.Concat(a.Warnings, renamed, renameTwins(change.Volumes))
	if err := m.propose(ctx, &catalog.Change{Adopt: change}); err != nil {
		return nil, err
	}
	for _, v := range change.Volumes {
		if !v.Listed() && !m.isFinal() {
			continue
		}
		if v.Listed() && !isNVRAM(v.Name) {
			a.Volumes++
		}
		if err := (&Pool{m, name}).reportContent(&v); err != nil {
			a.Warnings = append(a.Warnings, err.Error())
		}
	}
	return a, nil
}

// reportContent lets the catalog learn an adopted volume's use, its snapshots and its embedded volumes.
func (p *Pool) reportContent(v *catalog.Volume) error {
	return p.withVolume(v, catalog.Update{}, func(*pool.Pool) error { return nil })
}

// adoptionPatience is how long an adoption may report no volume before another node finishes it.
const adoptionPatience = 15 * time.Second

// finishAdoptions reports the volumes that an adopting node has left, as when it lost power.
func (h *housekeeper) finishAdoptions() {
	unreported := func() []*catalog.Volume { return h.surveyOf(h.State()).unreported }
	left := unreported()
	if len(left) == 0 || !wait.Sleep(h.life, adoptionPatience) || len(unreported()) != len(left) {
		return
	}
	for _, v := range left {
		if now := h.State().Volumes[v.ID]; now != nil && now.Unreported && h.life.Err() == nil {
			_ = (&Pool{h.Manager, v.Pool}).reportContent(now) // the next round tries again
		}
	}
}

func (a *Adoption) addDefinition(f *slab.Found) {
	if f.Definition == "" {
		return
	}
	if a.Carriers[f.Definition] == nil {
		a.Definitions, a.Identities[f.Definition] = append(a.Definitions, f.Definition), f.Identity
	}
	a.Carriers[f.Definition] = append(a.Carriers[f.Definition], f.FullName())
}

// renameTwins assigns unique names to volumes that have the same. One of them was in the trash, which
// its headers did not say yet.
func renameTwins(volumes []catalog.Volume) (warnings []string) {
	counts := map[string]int{}
	for _, v := range volumes {
		if v.Listed() {
			counts[v.Name]++
		}
	}
	for i := range volumes {
		if v := &volumes[i]; v.Listed() && counts[v.Name] > 1 {
			name := uniqueName(v)
			warnings = append(warnings, fmt.Sprintf("several volumes were called %s, so one is %s now; the others may have been deleted ones", v.Name, name))
			v.Name = name
		}
	}
	return warnings
}

func uniqueName(v *catalog.Volume) string { return fmt.Sprintf("%.50s-%08x", v.Name, uint32(v.ID)) }

// rebuild reads the volumes of a pool from all its LUNs.
func (m *Manager) rebuild(ctx context.Context, p *catalog.Pool, whole slab.Whole) ([]slab.Found, error) {
	(&Pool{m, p.Name}).awaitRoutes()
	luns := slices.DeleteFunc(m.State().LUNsOf(p.Name), func(l *catalog.LUN) bool { return l.Adder != "" })
	ports := map[catalog.ID]block.Disk{}
	for _, l := range luns {
		r := m.routes.Router(l.ID)
		if r == nil || !r.Status().Ready {
			return nil, fmt.Errorf("%w: there is no route to %s", ErrUnavailable, l)
		}
		port := r.Open(func(*catalog.State) bool { return true })
		defer port.Close()
		defer context.AfterFunc(ctx, func() { _ = port.Close() })()
		ports[l.ID] = port
	}
	return slab.Rebuild(p, luns, func(id catalog.ID) block.Disk { return ports[id] }, whole)
}

// opens implements slab.Whole.
func (m *Manager) opens(data block.Disk) (bool, error) {
	inner, err := pool.OpenElastic(data, pool.Elastic{Account: m.env.Account, ReadOnly: true})
	switch {
	case errors.Is(err, pool.ErrDamaged), errors.Is(err, pool.ErrNoPool), errors.Is(err, block.ErrMedium):
		return false, nil
	case err != nil:
		return false, err
	}
	if hasEmbedded(inner) && !m.State().IsLocal() { // a member of 0.4 would not know that their names are taken
		err = m.Level().Require(release.Level05, "a pool with snapshots of release 0.5")
	}
	return true, errors.Join(err, inner.Close())
}
