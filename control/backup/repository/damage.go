package repository

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"ringo/control/backup"
	"ringo/internal/limits"
)

// maxReason is how many bytes of its reason the mark of a damaged backup has.
const maxReason = 500

// Damage says why a backup cannot be restored.
type Damage struct {
	ID string
	// Origin and Job are those of the backup. They are empty if its manifest cannot be read.
	Origin, Job string
	Err         error
}

func (d Damage) Error() string {
	if d.ID == "" { // Err has it
		return d.Err.Error()
	}
	return fmt.Sprintf("backup %s: %v", d.ID, d.Err)
}

func (d Damage) Unwrap() error { return d.Err }

// Inspect finds the backups of a name that need a pack which is missing, cut short, archived, or has failed a
// verification. It downloads no data. If the target takes writes, exactly these are marked as damaged afterwards.
func (r *Repository) Inspect(ctx context.Context, name string) (damage []Damage, err error) {
	err = r.each(ctx, []string{name}, func(n *namespace, d documents) error {
		all, bad, err := n.list(ctx, d)
		if err == nil {
			damage, err = n.inspect(ctx, d, all, bad)
		}
		if err == nil {
			damage, err = n.stillThere(ctx, damage)
		}
		if err == nil {
			n.markDamage(ctx, d, damage)
		}
		return err
	})
	return damage, err
}

// inspect returns the damage in the result of list, the unreadable manifests first.
func (n *namespace) inspect(ctx context.Context, d documents, all []*backup.Backup, bad []backup.Unreadable) (damage []Damage, _ error) {
	v, err := n.inventory(ctx)
	if err != nil {
		return nil, err
	}
	names, byName, needs := make([]string, len(all)), map[string]*backup.Backup{}, n.needsReader()
	for i, b := range all {
		names[i] = manifestOf(b.ID)
		byName[names[i]] = b
	}
	found, err := eachDocument(ctx, names, func(ctx context.Context, name string) error {
		return needs.each(ctx, d, name, func() (*backup.Backup, error) { return byName[name], nil }, func(u packUse) error {
			return n.require(v, u, packDamaged|packArchived)
		})
	})
	if err != nil {
		return nil, err
	}
	for _, u := range bad {
		damage = append(damage, Damage{ID: u.ID, Err: u.Err})
	}
	for i, b := range all {
		if err := found[names[i]]; err != nil {
			damage = append(damage, Damage{b.ID, b.Origin, b.Job, err})
		}
	}
	return damage, nil
}

// stillThere leaves out the damage of backups that are gone: another prune may have caused it.
func (n *namespace) stillThere(ctx context.Context, damage []Damage) ([]Damage, error) {
	if len(damage) == 0 {
		return nil, nil
	}
	d, err := n.documents(ctx)
	if err != nil {
		return nil, err
	}
	return slices.DeleteFunc(slices.Clone(damage), func(x Damage) bool {
		return !d.has(manifestOf(x.ID)) && !d.has(sibling(manifestOf(x.ID), keptSuffix))
	}), nil
}

// markDamage marks some backups, and removes the marks of all others. The target may be full or read-only, so
// a failure only ends it; callers report the damage themselves.
func (n *namespace) markDamage(ctx context.Context, d documents, damage []Damage) {
	reasons := map[string]string{}
	for _, x := range damage {
		reasons[sibling(manifestOf(x.ID), damagedSuffix)] = limits.Cut(x.Err.Error(), maxReason)
	}
	var changed []string
	for _, manifest := range d.committed() {
		if mark := sibling(manifest, damagedSuffix); d.has(mark) != (reasons[mark] != "") {
			changed = append(changed, mark)
		}
	}
	_, _ = eachDocument(ctx, changed, func(ctx context.Context, mark string) error {
		if reasons[mark] == "" {
			return n.dropDocument(ctx, mark)
		}
		return n.putDocument(ctx, mark, []byte(reasons[mark]), time.Time{})
	})
}

// markedDamage returns the reason in the mark of a backup; "" if it has none.
func (n *namespace) markedDamage(ctx context.Context, d documents, manifest string) (string, error) {
	mark := sibling(manifest, damagedSuffix)
	if !d.has(mark) {
		return "", nil
	}
	text, err := n.readDocument(ctx, mark, min(d[mark], 2*maxReason))
	if errors.Is(err, errMissing) {
		return "", nil
	} else if errors.Is(err, backup.ErrDamaged) {
		return "it is marked as damaged", nil
	}
	return string(text), err
}
