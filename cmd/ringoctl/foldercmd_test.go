package main

import (
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/frontend/server/servertest"
)

func TestFoldersAndFurtherDisks(t *testing.T) {
	at(t, servertest.New(t), "ann")
	create := []string{"vm", "create", "db", "--memory", "64M", "--firmware", "bios", "--disk", "1M", "--network", "none"}
	refused(t, "--folder: ", append(create, "--folder", "Shop/")...)
	refused(t, "--add-disk: ", append(create, "--add-disk", "1M,pool=absent")...)
	refused(t, "--add-disk: ", append(create, "--add-disk", "1M,bus=isa")...)
	ok(t, append(create, "--folder", "Shop/Data bases", "--add-disk", "2M")...)
	ok(t, "vm", "set", "db", "--add-disk", "1M,bus=nvme")
	require.Regexp(t, `(?s)folder +Shop/Data bases\n.*disk 1 +volume main/db-disk1.*disk 2 +volume main/db-disk2, nvme`, ok(t, "vm", "show", "db"))

	ok(t, "vm", "set", "other", "folder=Shopping")
	list := ok(t, "vm", "list", "--folder", "Shop")
	require.Contains(t, list, "db")
	require.NotContains(t, list, "other")
	require.Contains(t, ok(t, "inventory", "--csv"), "\r\ndb,Shop/Data bases,")
}

func TestDefineWarnsOfAVolumeThatIsNotRestored(t *testing.T) {
	at(t, servertest.New(t), "ann")
	file := write(t, `{"restore": {"name": "db", "text": "{name: db, memory: 8M, kernel: talk, disks: [{volume: main/db}]}"}}`)
	require.Contains(t, succeeds(t, "vm", "define", file), "cannot start until its volume main/db is restored")
}
