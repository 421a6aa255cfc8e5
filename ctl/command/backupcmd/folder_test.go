package backupcmd

import (
	"context"
	"errors"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/api/errcode"
	"ringo/api/errcode/remedy"
	"ringo/control/backup"
	"ringo/ctl/transfer"
)

// lostBackups is a location with two kept backups whose manifests are missing.
type lostBackups struct{ transfer.Location }

func (lostBackups) List(context.Context, []string, bool) (all []*backup.Backup, bad []backup.Unreadable, err error) {
	for _, id := range []string{"db/1", "web/1"} {
		missing := errcode.WithRemedy(errors.New("it is missing"), remedy.ReleaseBackup.For(id))
		bad = append(bad, backup.Unreadable{ID: id, Err: missing, Kept: true})
	}
	return nil, bad, nil
}

func TestEachUnreadableBackupHasItsOwnAdvice(t *testing.T) {
	_, unreadable, err := chosenBackups(t.Context(), lostBackups{}, nil, true)
	require.NoError(t, err)
	require.EqualError(t, unreadable, "backup db/1: it is missing; ringoctl backup keep --release db/1 releases it\n"+
		"backup web/1: it is missing; ringoctl backup keep --release web/1 releases it")
	_, attached := errcode.AttachedRemedy(unreadable)
	require.False(t, attached, "ringoctl would print it a second time")
}
