package main

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/ctl/command/clustercmd"
	"ringo/frontend/server/servertest"
	"ringo/storage/medium"
	"ringo/storage/medium/mediumtest"
)

func TestUpdateCommand(t *testing.T) {
	at(t, servertest.New(t), "ann")
	file := filepath.Join(t.TempDir(), "ringo")
	require.NoError(t, os.WriteFile(file, mediumtest.Image(7, 9<<20), 0o600))
	refusedWith(t, exitConflict, "not started from a disk with two images", "node", "update", file)
	require.NoError(t, os.WriteFile(file, make([]byte, 9000), 0o600))
	refused(t, "this is no image of Ringo", "node", "update", file)
	require.NotEqual(t, exitOK, first(call("node", "update", file+"2")))
}

func TestAdviceOnLargeImage(t *testing.T) {
	released := errors.New("nvme0n1: the image is larger than its place on the disk: it has 17000000 bytes, and there are 16777216")
	advised := clustercmd.AdviseOnImage(released)
	require.ErrorIs(t, advised, released)
	require.ErrorContains(t, advised, "make release")
	require.Equal(t, advised, clustercmd.AdviseOnImage(advised))
	require.ErrorContains(t, clustercmd.AdviseOnImage(medium.ErrTooLarge), "make release")
	require.Equal(t, medium.ErrNotRingo, clustercmd.AdviseOnImage(medium.ErrNotRingo))
}
