package main

import (
	"crypto/rand"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/frontend/server/servertest"
	"ringo/machine/nvram"
	"ringo/testkit/tier"
)

func TestRestoreLeavesOutVariablesThatNoNodeStores(t *testing.T) {
	s, dir := at(t, servertest.New(t), "ann"), t.TempDir()
	ok(t, "vm", "create", "-f", write(t, "{name: efi, memory: 64M, firmware: uefi}"))
	efi := s.FindVM("efi")
	full := nvram.Record{Variables: make([]byte, nvram.VariablesSize), ClockOffset: time.Hour, ClockSet: true}
	rand.Read(full.Variables)
	content, err := full.Encode()
	require.NoError(t, err)
	require.NoError(t, efi.NVRAM().Set(content))

	ok(t, "backup", "create", dir, "efi")
	require.Contains(t, ok(t, "backup", "list", dir), "the UEFI variables")
	require.Contains(t, errorOf(t, exitOK, "backup", "restore", dir, "efi", "copy"), "UEFI variables are left out")
	restored := s.FindVM("copy")
	require.NoError(t, restored.NVRAM().Problem())
	content, err = restored.NVRAM().Get()
	require.NoError(t, err)
	r, err := nvram.Decode(content)
	require.NoError(t, err)
	require.Equal(t, time.Hour, r.ClockOffset)
}

// Two VMs and their volumes have names of 63 characters, which differ only at the end.
func TestBackupOfTheLongestNames(t *testing.T) {
	s, dir := at(t, servertest.New(t), "ann"), t.TempDir()
	long := strings.Repeat("x", 62)
	for _, name := range []string{long + "a", long + "b"} {
		ok(t, "volume", "upload", write(t, someDisk), "main/"+name)
		ok(t, "vm", "create", "-f", write(t, "{name: "+name+", memory: 8M, kernel: talk, disks: [{volume: main/"+name+"}]}"))
		require.Contains(t, ok(t, "backup", "create", dir, name), ": full")
	}
	s.Node.Housekeeper.Tidy()
	require.Contains(t, ok(t, "backup", "create", dir, long+"a"), ": incremental")
	ok(t, "backup", "restore", dir, long+"a", long+"c")
	requireContent(t, someDisk, "main/"+long+"c")
	ok(t, "vm", "delete", long+"a")
	require.Equal(t, 2, strings.Count(ok(t, "volume", "list"), "@backup+"))
}

func TestBackupOfTheLongestNamesInAClusterPool(t *testing.T) {
	tier.Long(t)
	onRack(t, servertest.Install(t), "a", "b")
	name, dir := strings.Repeat("x", 63), t.TempDir()
	ok(t, "pool", "create", "tank", "east/1")
	ok(t, "volume", "upload", write(t, someDisk), "tank/"+name)
	ok(t, "vm", "create", "-f", write(t, "{name: "+name+", memory: 8M, kernel: talk, disks: [{volume: tank/"+name+"}]}"))
	ok(t, "vm", "protect", name)
	require.Contains(t, ok(t, "backup", "create", dir, name), ": full")
	require.Contains(t, ok(t, "backup", "create", dir, name, "--no-base"), ": incremental")
	require.NotContains(t, ok(t, "volume", "list"), "@backup+")
	ok(t, "backup", "restore", dir, name, "copy")
	requireContent(t, someDisk, "tank/copy")
}
