package upgrade

import (
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/internal/release"
)

// Finalizing cannot be undone, so the user must learn beforehand what a new level changes.
func TestEveryLevelHasItsEffects(t *testing.T) {
	for l := release.Level02; l <= release.Newest; l++ {
		require.NotEmpty(t, levelEffects[l], "level %v", l)
	}
}
