package filetree

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// rootWith makes a root file system with some folders, and with further lines in its fstab.
func rootWith(t *testing.T, lines string, folders ...string) *Volume {
	files := map[string]string{"etc/fstab": "UUID=root / ext4 defaults\n" + lines}
	for _, name := range folders {
		files[name+"/"] = ""
	}
	return volumeWith(t, "disk0p1", "ext4", files, "UUID=root", "/dev/vda1", "/dev/sda1")
}

// guestFiles returns what get does for the guest's root, without the fstab.
func guestFiles(t *testing.T, volumes ...*Volume) map[string]string {
	got, err := get(t, New(volumes), "/")
	require.NoError(t, err)
	delete(got, "root/etc/fstab")
	return got
}

// systemd mounts a folder's parents first, and the source of a bind mount, wherever their lines are.
func TestTheOrderOfAnFstabDoesNotMatter(t *testing.T) {
	const lines = `/var/www /www none bind
LABEL=log /var/log ext4 defaults
LABEL=var /var ext4 defaults
/loop/a /loop/b none bind
/loop/b /loop/a none bind
`
	require.Equal(t, map[string]string{"root/var/log/syslog": "1", "root/var/www/index": "2", "root/www/index": "2"}, guestFiles(t,
		rootWith(t, lines, "var/www", "www", "loop/a", "loop/b"),
		volumeWith(t, "disk0p2", "ext4", map[string]string{"log/": "", "www/index": "2"}, "LABEL=var"),
		volumeWith(t, "disk0p3", "ext4", map[string]string{"syslog": "1"}, "LABEL=log")))
}

func TestARecursiveBindMountHasTheMountsBelowIt(t *testing.T) {
	const lines = "LABEL=data /srv/data ext4 defaults\n/srv /export none rbind\n/srv /plain none bind\n"
	require.Equal(t, map[string]string{"root/srv/data/a": "1", "root/export/data/a": "1"}, guestFiles(t,
		rootWith(t, lines, "srv/data", "export", "plain"),
		volumeWith(t, "disk0p2", "ext4", map[string]string{"a": "1"}, "LABEL=data")))
}

func TestAMountWithoutADeviceIsNoEmptyFolder(t *testing.T) {
	const lines = `tank/home /home zfs defaults
/images/data.img /data ext4 loop
/mnt/disk* /pool fuse.mergerfs defaults
overlay /merged overlay lowerdir=/a,upperdir=/b,workdir=/c
//nas/share /nas smbfs defaults
`
	got := guestFiles(t, rootWith(t, lines, "home", "data", "pool", "merged", "nas"))
	for _, name := range []string{"home", "data", "pool", "merged"} {
		require.Contains(t, got["root/"+name], "the guest mounts", name)
	}
	require.Len(t, got, 4)
}

// A guest with a virtio disk and a SATA disk calls the second one sda.
func TestAKernelsNameForAnotherBusMountsNoWrongVolume(t *testing.T) {
	const lines = "/dev/sda1 /data ext4 defaults\n/dev/sda2 /more xfs defaults\n/dev/vda3 /old ext3 defaults\n"
	got := guestFiles(t,
		rootWith(t, lines, "data", "more", "old"),
		volumeWith(t, "disk0p2", "vfat", map[string]string{"EFI": ""}, "/dev/sda2"),
		volumeWith(t, "disk0p3", "ext4", map[string]string{"a": "1"}, "/dev/vda3"))
	const why = " here: it is not known which disk has that name"
	require.Equal(t, map[string]string{"root/data": "the guest mounts /dev/sda1" + why, "root/more": "the guest mounts /dev/sda2" + why, "root/old/a": "1"}, got)
}

func TestAnUnreadableFstabGivesNoTreeWithEmptyMounts(t *testing.T) {
	tree := New([]*Volume{volumeWith(t, "disk0p1", "ext4", map[string]string{"etc/fstab": "-> fstab", "etc/os-release": "", "home/": ""})})
	_, err := get(t, tree, "/home")
	require.ErrorContains(t, err, "/etc/fstab of disk0p1 cannot be read")
	require.ErrorContains(t, err, "begin the path with one of disk0p1:/")
	_, err = get(t, tree, "disk0p1:/home")
	require.NoError(t, err)
}

func TestARootThatMayBeACopyHasAWarning(t *testing.T) {
	copied := volumeWith(t, "disk1p1", "ext4", map[string]string{"etc/fstab": "/dev/mapper/vault / ext4 defaults\n"})
	l, err := list(t, New([]*Volume{{Name: "disk0p1", Type: "crypto_LUKS", Problem: "encrypted"}, copied}), "/etc", "")
	require.NoError(t, err)
	require.Contains(t, l.Warning, "may be a copy")

	l, err = list(t, New([]*Volume{rootWith(t, "")}), "/etc", "")
	require.NoError(t, err)
	require.Empty(t, l.Warning)
}
