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

// maxReason is the maximum length in bytes of the reason stored in a damage mark.
const maxReason = 500

// Damage says why a backup cannot be restored.
type Damage struct {
	ID string
	// Origin, Job and VMID come from the backup's manifest. They are empty if the manifest cannot be read.
	Origin, Job, VMID string
	Err               error
}

func (d Damage) Error() string {
	if d.ID == "" { // Err names the backup itself
		return d.Err.Error()
	}
	return fmt.Sprintf("backup %s: %v", d.ID, d.Err)
}

func (d Damage) Unwrap() error { return d.Err }

// Inspect finds the damaged backups of a name, without downloading any data. A backup is damaged if it needs a
// pack that is missing, truncated, archived, or marked by a verification. If the target is writable, Inspect also
// updates the damage marks to match its result.
func (r *Repository) Inspect(ctx context.Context, name string) (damage []Damage, err error) {
	err = r.each(ctx, []string{name}, func(n *namespace, d documents) error {
		all, bad, err := n.list(ctx, d)
		if err == nil {
			damage, err = n.inspect(ctx, d, all, bad)
		}
		if err == nil {
			damage, err = n.withoutRemoved(ctx, damage)
		}
		if err == nil {
			n.markDamage(ctx, d, damage)
		}
		return err
	})
	return damage, err
}

// inspect returns the damage among the backups that list returned as all and bad. Unreadable manifests come first.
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
			damage = append(damage, Damage{ID: b.ID, Origin: b.Origin, Job: b.Job, VMID: b.Subject().ID, Err: err})
		}
	}
	return damage, nil
}

// withoutRemoved drops the entries of backups that no longer exist. A concurrent prune may have deleted their
// packs, which is not damage.
func (n *namespace) withoutRemoved(ctx context.Context, damage []Damage) ([]Damage, error) {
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

// markDamage writes a damage mark for each backup in damage, and removes the marks of all other backups. It gives
// up silently on an error, because the target may be full or read-only. Callers report the damage themselves.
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

// markedDamage returns the reason stored in a backup's damage mark, or "" if it has no mark.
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
