package repository

import (
	"bytes"
	"context"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/control/backup/backuptest"
	"ringo/control/backup/target"
	"ringo/control/backup/target/targettest"
)

func TestBackupsOutliveTheLabel(t *testing.T) {
	start := newBed(t, regionSize)
	start.vm.Write(0, 4, 1)
	made, label := start.run(), start.content(labelObject)
	losses := []func(*bed){
		func(b *bed) { b.store.Damage(labelObject, nil) },
		func(b *bed) { b.store.Damage(labelObject, func([]byte) []byte { return nil }) },
		func(b *bed) { b.store.Archive(labelObject, true) },
	}
	for i := 0; i < len(label); i += 11 { // the version is at 11
		losses = append(losses, func(b *bed) {
			b.store.Damage(labelObject, func(p []byte) []byte {
				p[i] ^= 1
				return p
			})
		})
	}
	other, _ := NewKey()
	for i, lose := range losses {
		b := start.clone()
		lose(b)
		_, err := OpenOrCreate(t.Context(), b.store, other)
		require.Error(t, err, i)
		b.repo = open(t, b.store)
		require.Equal(t, start.repo.Owner(), b.repo.Owner(), "the next backup is incremental")
		require.Equal(t, []string{made.ID}, b.restoreAll(), i)
		b.run()
		require.Contains(t, b.notes, "is written again", i)
		require.Equal(t, label, b.content(labelObject), i)
	}
}

func TestALaterFormatIsNotRepaired(t *testing.T) {
	b := newBed(t, regionSize)
	b.run()
	later := []byte(`{"version": 3, "owner": "abcd"}`)
	b.store.Damage(labelObject, func([]byte) []byte { return later })
	_, err := Open(t.Context(), b.store, testKey)
	require.ErrorContains(t, err, "take a newer one")
	_, err = b.engine().Run(t.Context())
	require.Error(t, err)
	require.True(t, bytes.Equal(later, b.content(labelObject)))
}

// lax is a server on which every exclusive write succeeds.
type lax struct{ *targettest.Memory }

func (s lax) Put(ctx context.Context, name string, data []byte, o target.PutOptions) error {
	return s.Memory.Put(ctx, name, data, target.PutOptions{LockUntil: o.LockUntil})
}

// One client has found the store empty. Before its label lands, another makes the repository and a backup.
func TestTwoClientsMakeARepositoryAtOnce(t *testing.T) {
	store := targettest.NewMemory()
	first := &bed{T: t, vm: backuptest.NewVM("web", regionSize), store: store}
	first.vm.Write(0, 4, 1)
	slow := store.Client()
	slow.SetFaults(targettest.Faults{Before: func(_ context.Context, o targettest.Operation) error {
		if o.Kind == targettest.Put {
			first.repo = open(t, store)
			first.run()
		}
		return nil
	}})
	second := open(t, lax{slow})
	require.NotEqual(t, first.repo.label, second.label)
	first.run()
	first.repo = second
	require.Len(t, first.restoreAll(), 2)
}
