package shared

import (
	"context"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/storage/block"
)

// unreadableKeys cannot list its keys, and would accept any Fence.
type unreadableKeys struct{ block.Shared }

func (unreadableKeys) Fences(context.Context) (block.Fences, error) {
	return block.Fences{}, block.ErrMedium
}

func (unreadableKeys) Fence(context.Context, uint64, ...uint64) error { return nil }

func TestNoFenceWithoutKnowingTheHolders(t *testing.T) {
	require.ErrorIs(t, Fence(t.Context(), unreadableKeys{}, 5, nil), block.ErrMedium)
}
