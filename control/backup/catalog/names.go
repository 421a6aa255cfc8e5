package catalog

import (
	"context"
	"path"
	"slices"

	"ringo/api/bundle"
	"ringo/api/v1"
	"ringo/control/backup"
	"ringo/control/cluster/peers"
)

// An administrator asks for backups by a name. That may be the name of a VM which has its backups under a former
// name, or of a VM that is gone.

// bearer returns the VM that has a name now. The result has only the name if no node answers for such a VM.
func (s *Manager) bearer(ctx context.Context, name string) backup.Subject {
	if identity, err := s.Node.VMs.Identity(name); err == nil {
		return backup.Subject{Name: name, VMIdentity: backup.IdentityOf(identity)}
	}
	if s.Node.VMs.HasIDs() && bundle.IsName(name) {
		get := func(ctx context.Context, api peers.API) (v1.VM, error) { return api.VMs().Get(ctx, name) }
		for a := range peers.AskAll(ctx, s.Cluster, s.Cluster.SystemUser(), get) {
			if a.Err == nil {
				return backup.SubjectOf(&a.Value)
			}
		}
	}
	return backup.Subject{Name: name}
}

// listByName lists the backups that a name stands for, the oldest first: those of its bearer, those of the VMs that
// last went by it, and all that are filed under it.
func (t *Connection) listByName(ctx context.Context, bearer backup.Subject) ([]*backup.Backup, []backup.Unreadable, error) {
	all, bad, err := t.ListLinked(ctx, bearer.Names()...)
	named := map[*backup.Backup]bool{}
	for _, b := range backup.Named(all, bearer.Name) {
		named[b] = true
	}
	all = slices.DeleteFunc(all, func(b *backup.Backup) bool { return !bearer.Owns(b) && !named[b] && b.Name != bearer.Name })
	return backup.ByTime(all), unreadableBeside(all, bad, bearer.Name), err
}

// unreadableBeside returns the unreadable backups that are filed under a name, or beside one of all.
func unreadableBeside(all []*backup.Backup, bad []backup.Unreadable, name string) []backup.Unreadable {
	homes := map[string]bool{name: true}
	for _, b := range all {
		homes[b.Name] = true
	}
	return slices.DeleteFunc(bad, func(u backup.Unreadable) bool { return !homes[path.Dir(u.ID)] })
}

// find is like Find, but a name stands first of all for its bearer, if that has an ID and any backup.
func (t *Connection) find(ctx context.Context, id string, bearer backup.Subject) (*backup.Backup, error) {
	if bearer.ID == "" {
		return t.Find(ctx, id)
	}
	all, bad, err := t.List(ctx, bearer.Names()...)
	if err != nil {
		return nil, err
	}
	own := slices.DeleteFunc(backup.ByTime(all), func(b *backup.Backup) bool { return !bearer.Owns(b) })
	if len(own) == 0 {
		return t.Find(ctx, id)
	}
	newest, err := backup.Newest(id, own, unreadableBeside(own, bad, id), "")
	if err != nil {
		return nil, err
	}
	return t.Find(ctx, newest.ID)
}
