package repository

import (
	"context"
	"maps"
	"slices"
	"strings"

	"ringo/control/backup"
	"ringo/control/backup/target"
)

// Packs are encrypted for one name, and a prune of that name decides alone which of them go. So a renamed VM can share
// packs with its earlier backups only by staying where these are. That name is the VM's home.
//
// A link leads from the VM's present name to its home. It lets the backups be found when the cluster is gone.

// Home returns the name under which a VM's backups are filed: the oldest of its names that has any, and otherwise its
// present name.
func (r *Repository) Home(ctx context.Context, vm backup.Subject) (string, error) {
	for _, name := range vm.FormerNames {
		n, err := r.namespace(name)
		if err != nil {
			return "", err
		}
		if has, err := n.hasBackupOf(ctx, vm); has || err != nil {
			return name, err
		}
	}
	return vm.Name, nil
}

// hasBackupOf reports whether there is a complete or a partial backup of a VM.
func (n *namespace) hasBackupOf(ctx context.Context, vm backup.Subject) (bool, error) {
	d, err := n.documents(ctx)
	if err != nil {
		return false, err
	}
	if b, err := n.newestOf(ctx, d, vm.Owns); b != nil || err != nil {
		return b != nil, err
	}
	partials, err := n.partials(ctx, d)
	return slices.ContainsFunc(slices.Collect(maps.Values(partials)), vm.Owns), err
}

// linkFrom stores the link from a name to this namespace, unless it exists.
func (n *namespace) linkFrom(ctx context.Context, name string) error {
	from, err := n.namespace(name)
	if err != nil {
		return err
	}
	d, err := from.documents(ctx)
	link := n.key.hideName(n.name) + linkSuffix
	if err != nil || d.has(link) {
		return err
	}
	return n.store.Put(ctx, from.backups+"/"+link, []byte{'\n'}, target.PutOptions{})
}

// linked returns the names to which the links in a directory lead.
func (r *Repository) linked(d documents) (names []string) {
	for _, link := range d.with(linkSuffix) {
		if name := r.key.revealName(strings.TrimSuffix(link, linkSuffix)); name != "" {
			names = append(names, name)
		}
	}
	return names
}

// ListLinked is like List, but also lists the homes of the VMs that have had one of the names.
func (r *Repository) ListLinked(ctx context.Context, names ...string) (all []*backup.Backup, bad []backup.Unreadable, err error) {
	var homes []string
	list := func(n *namespace, d documents) error {
		good, unreadable, err := n.list(ctx, d)
		all, bad = append(all, good...), append(bad, unreadable...)
		homes = append(homes, r.linked(d)...)
		return err
	}
	if err := r.each(ctx, names, list); err != nil || len(names) == 0 {
		return all, bad, err
	}
	others := slices.DeleteFunc(slices.Clone(homes), func(home string) bool { return slices.Contains(names, home) })
	if len(others) > 0 {
		err = r.each(ctx, others, list)
	}
	return all, bad, err
}
