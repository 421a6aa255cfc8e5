package state

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestRenameIsForgottenWithTheOldVM(t *testing.T) {
	s, old := New(Member{Name: "a"}), Delete{VM: "old", Version: 1}
	for _, c := range []Change{
		{Define: &VM{Name: "old"}}, {Define: &VM{Name: "new", Replaces: old}}, {Delete: &old},
		{Define: &VM{Name: "new", Version: 1, Replaces: old}}, // an edit that was made before the deletion
	} {
		_, err := s.Apply(&c, 1)
		require.NoError(t, err)
	}
	require.Zero(t, s.VMs["new"].Replaces)
}

func TestReceiptsAreThoseOfTheLatestChangesThatSucceeded(t *testing.T) {
	s := New(Member{Name: "a"})
	for receipt := range uint64(maxReceipts + 2) {
		_, _ = s.Apply(&Change{Receipt: receipt}, 1)
	}
	_, err := s.Apply(&Change{Receipt: 1 << 20, Delete: &Delete{VM: "none"}}, 1)
	require.ErrorIs(t, err, ErrNotFound)
	require.Len(t, s.Receipts, maxReceipts)
	require.Equal(t, []uint64{2, maxReceipts + 1}, []uint64{s.Receipts[0], s.Receipts[maxReceipts-1]})
}
