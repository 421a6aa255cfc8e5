package x86

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestValidPAT(t *testing.T) {
	require.True(t, ValidPAT(PATDefault))
	require.True(t, ValidPAT(0x0706050401000606))
	require.False(t, ValidPAT(0x02))
	require.False(t, ValidPAT(0x08<<56))
}
