package repository

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestACopyOfTheBucketIsARepository(t *testing.T) {
	b := newBed(t, 4*regionSize)
	first := b.run()
	copied := b.clone()
	second := copied.run()
	require.Equal(t, []string{first.ID, second.ID}, copied.restoreAll())
	require.Equal(t, []string{first.ID}, b.restoreAll())
}
