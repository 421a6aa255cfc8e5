package main

import (
	"testing"
	"testing/fstest"

	"github.com/stretchr/testify/require"

	"ringo/testkit/archtest"
)

// TestManualIsComplete: no link of the packaged manual needs a checkout.
func TestManualIsComplete(t *testing.T) {
	t.Chdir("../..")
	var c content
	require.NoError(t, c.readDocs())
	packaged := fstest.MapFS{}
	for _, f := range c.docs {
		packaged[f.name] = &fstest.MapFile{Data: f.data}
	}
	require.NotNil(t, packaged["README.md"])
	require.Empty(t, archtest.Tree{}.BrokenLinks(packaged))
}
