package sharetest

import (
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/storage/share"
)

func TestServer(t *testing.T) {
	f, err := NewServer(t).Open(share.Config{Path: "/a/b"})
	require.NoError(t, err)
	Run(t, f)
}
