package main

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/ctl/command/imagecmd"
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
	advised := imagecmd.Advise(released)
	require.ErrorIs(t, advised, released)
	require.ErrorContains(t, advised, "make release")
	require.Equal(t, advised, imagecmd.Advise(advised))
	require.ErrorContains(t, imagecmd.Advise(medium.ErrTooLarge), "make release")
	require.Equal(t, medium.ErrNotRingo, imagecmd.Advise(medium.ErrNotRingo))
}

func TestSignaturesAndBootOptionsByCommands(t *testing.T) {
	i := servertest.Install(t)
	i.WithBootDisk(t, func() {})
	s := i.AddStateful(servertest.Name)
	require.NoError(t, i.Keys.WriteUser("ann", i.Keys.Path))
	at(t, s, "ann") // a folder without the CA's key
	withKeyFolder := []string{"--config", i.Keys.Path, "--node", s.Name + "=" + s.Address}
	image := mediumtest.Image(7, 16<<10)
	file := filepath.Join(t.TempDir(), "ringo")
	require.NoError(t, os.WriteFile(file, image, 0o600))

	refused(t, "this needs the key folder", "key", "require-signatures", "on")
	require.Contains(t, succeeds(t, append(withKeyFolder, "key", "require-signatures", "on")...), "takes only signed images")
	refused(t, "ringoctl sign FILE", "node", "update", file)
	succeeds(t, append(withKeyFolder, "node", "update", file)...)
	refused(t, "this needs the key folder", "sign", file)
	require.NoError(t, os.WriteFile(file+".cut", image[:8<<10], 0o600))
	refused(t, "it has 8192 of its 16384 bytes", append(withKeyFolder, "sign", file+".cut")...)
	require.NoError(t, os.WriteFile(file+".iso", mediumtest.Disk(t), 0o600))
	succeeds(t, append(withKeyFolder, "sign", file+".iso")...)
	require.Contains(t, succeeds(t, append(withKeyFolder, "sign", file)...), medium.DigestOf(image))
	succeeds(t, "node", "update", file)
	require.Contains(t, ok(t, "audit", "--action", "update-node"), medium.DigestOf(image))

	refused(t, "--boot-options", "node", "set", "--boot-options", "smt=öff")
	require.Contains(t, succeeds(t, "node", "set", "--boot-options", "smt=off", "--console-login"), "node restart")
	shown := ok(t, "node", "show")
	require.Regexp(t, "next image +"+medium.DigestOf(image), shown)
	require.Regexp(t, "next boot options +smt=off", shown)
	require.Regexp(t, "signatures +required", shown)
	require.True(t, s.Node.ConsoleNeedsLogin())

	require.NoError(t, os.WriteFile(file, mediumtest.Image(8, 16<<10), 0o600))
	refused(t, "the signature is not for this file", "node", "update", file)
	require.NoError(t, os.WriteFile(file+".sig", image, 0o600))
	refused(t, "ringo.sig is no signature", "node", "update", file)
}

// cluster check and hardening.md give this command, also for a node that is in no cluster.
func TestConsoleLoginOnAllNodesOfASingleNode(t *testing.T) {
	s := servertest.Install(t).AddMember(servertest.Name)
	at(t, s, "ann")
	require.Contains(t, succeeds(t, "cluster", "check"), "ringoctl node set --console-login --all")
	require.Contains(t, succeeds(t, "node", "set", "--console-login", "--all"), "its consoles ask for a login")
	require.True(t, s.Node.ConsoleNeedsLogin())
}
