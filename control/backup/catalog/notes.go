package catalog

import (
	"context"

	"ringo/api/bundle"
	v1 "ringo/api/v1"
	"ringo/control/fault"
)

// SetNotes replaces the notes of a backup on the named target.
func (s *Manager) SetNotes(ctx context.Context, name, id, text string) (x v1.Backup, err error) {
	if err := bundle.CheckBackupNotes(text); err != nil {
		return x, fault.Field("notes", "%v", err)
	}
	err = s.query(ctx, name, func(ctx context.Context, t *Connection) error {
		if err := t.SetNotes(ctx, id, text); err != nil {
			return err
		}
		b, err := t.Find(ctx, id)
		if err == nil {
			x = describeBackup(b)
		}
		return err
	})
	return x, err
}
