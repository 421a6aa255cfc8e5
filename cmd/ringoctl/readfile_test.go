//go:build unix

package main

import (
	"context"
	"io"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/spf13/cobra"
	"github.com/stretchr/testify/require"

	"ringo/ctl/cli"
	"ringo/ctl/localfile"
	"ringo/frontend/server/servertest"
	"ringo/internal/limits"
	"ringo/testkit/alloctest"
)

func TestWrongFileIsRefusedByItsLimit(t *testing.T) {
	at(t, servertest.New(t), "ann")
	image := write(t, "")
	require.NoError(t, os.Truncate(image, limits.GiB))
	for _, c := range []struct {
		command, says string
		limit         int64
	}{
		{"apply -f", "1 MiB", limits.TextFile},
		{"cluster apply -f", "1 MiB", limits.TextFile},
		{"vm create -f", "1 MiB", limits.TextFile},
		{"vm create a --ssh-key", "1 MiB", limits.TextFile},
		{"certificate set", "1 MiB", limits.TextFile},
		{"user import", "16 MiB", limits.KeysFile},
		{"cluster update", "128 MiB", limits.ImageFile},
		{"bundle make -keys none -o " + image + ".cpio", "1 MiB", limits.TextFile},
		{"bundle check", "at byte 0", 0},
	} {
		for file, bound := range map[string]int64{image: 0, "/dev/zero": 6 * c.limit} {
			if bound > 100*limits.MiB {
				continue
			}
			alloctest.Within(t, bound+8*limits.MiB, func() {
				code, _, errOut := call(append(strings.Fields(c.command), file)...)
				require.NotEqual(t, exitOK, code)
				require.Contains(t, errOut, c.says, "%s %s", c.command, file)
			})
		}
	}
}

func TestInterruptEndsTheReadingOfFiles(t *testing.T) {
	ctx, interrupt := context.WithCancel(t.Context())
	name := write(t, "content")
	files := &localfile.Folder{Context: ctx, Path: filepath.Dir(name)}
	defer files.Close()
	f, err := files.Open(filepath.Base(name))
	require.NoError(t, err)
	interrupt()
	_, err = f.ReadAt(make([]byte, 1), 0)
	require.ErrorIs(t, err, context.Canceled)

	silent, writer := io.Pipe()
	defer writer.Close()
	cmd := &cobra.Command{}
	cmd.SetContext(ctx)
	cmd.SetIn(silent)
	_, err = cli.ReadInput(cmd, "-", limits.TextFile)
	require.ErrorIs(t, err, context.Canceled)
}

func TestPipeIsNoDiskImage(t *testing.T) {
	pipe := filepath.Join(t.TempDir(), "pipe")
	require.NoError(t, syscall.Mkfifo(pipe, 0o600))
	_, err := cli.OpenImage(pipe)
	require.ErrorContains(t, err, "is a pipe")
}
