package release

import (
	"runtime/debug"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestOnlyAReleaseHasABareNumber(t *testing.T) {
	build := []debug.BuildSetting{{Key: "vcs", Value: "git"}, {Key: "vcs.revision", Value: "0123456789abcdef0123"}}
	require.Equal(t, Number, versionOf(true, build))
	require.Equal(t, Number+"-dev+0123456789ab", versionOf(false, build))
	require.Equal(t, Number+"-dev", versionOf(false, nil))
}
