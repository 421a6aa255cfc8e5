package repository

import (
	"cmp"
	"context"
	"path"

	"ringo/control/backup"
	"ringo/control/backup/target"
)

// Keep protects a backup from pruning and deletion. If kept is false, it removes the protection.
func (r *Repository) Keep(ctx context.Context, id string, kept bool) error {
	return r.each(ctx, []string{path.Dir(id)}, func(n *namespace, d documents) error {
		manifest, gone := manifestOf(id), backup.NotFoundError(id, r.store.String())
		mark := sibling(manifest, keptSuffix)
		switch {
		case d.has(mark) && !kept:
			return n.store.Delete(ctx, n.backups+"/"+mark)
		case !d.has(manifest) || !d.has(markerOf(manifest)):
			return gone
		case d.has(mark) == kept:
			return nil
		}
		if err := n.store.Put(ctx, n.backups+"/"+mark, []byte{'\n'}, target.PutOptions{}); err != nil {
			return err
		}
		d, err := n.documents(ctx)
		if err == nil && !d.has(manifest) { // a concurrent prune has removed the backup
			return cmp.Or(n.dropDocument(ctx, mark), error(gone))
		}
		return err
	})
}
