package filetree

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/internal/fileproto"
)

// volumeWith makes a volume of files. A name that ends with a slash is a folder, and a text "-> TARGET" is a link.
func volumeWith(t *testing.T, name, kind string, files map[string]string, aliases ...string) *Volume {
	v := &Volume{Name: name, Type: kind, Dir: t.TempDir(), Aliases: aliases}
	for name, text := range files {
		file := filepath.Join(v.Dir, name)
		require.NoError(t, os.MkdirAll(filepath.Dir(file), 0o755))
		var err error
		if target, isLink := strings.CutPrefix(text, "-> "); isLink {
			err = os.Symlink(target, file)
		} else if strings.HasSuffix(name, "/") {
			err = os.MkdirAll(file, 0o755)
		} else {
			err = os.WriteFile(file, []byte(text), 0o644)
		}
		require.NoError(t, err)
	}
	return v
}

func ask(t *testing.T, tree *Tree, q fileproto.Request) *bytes.Buffer {
	var conn bytes.Buffer
	require.NoError(t, fileproto.WriteRequest(&conn, q))
	require.NoError(t, tree.Serve(&conn))
	return &conn
}

func list(t *testing.T, tree *Tree, path, after string) (fileproto.Listing, error) {
	q := fileproto.Request{Path: path, After: after}
	return fileproto.ReadListing(ask(t, tree, q), q)
}

type textSink struct{ strings.Builder }

func (s *textSink) Skip(n uint64) error {
	fmt.Fprintf(s, "<%d zeroes>", n)
	return nil
}

// get returns the content, the target or the problem of each file but the readable folders.
func get(t *testing.T, tree *Tree, path string) (map[string]string, error) {
	all := map[string]string{}
	for r := fileproto.NewReader(ask(t, tree, fileproto.Request{Path: path, Content: true})); ; {
		item, err := r.Next()
		if err == io.EOF {
			return all, nil
		} else if err != nil {
			return nil, err
		}
		var content textSink
		require.NoError(t, r.Content(&content))
		if item.Kind != fileproto.Folder || item.Problem != "" {
			all[item.Path] = content.String() + item.Target + item.Problem
		}
	}
}

func TestTheGuestsTreeFollowsItsFstab(t *testing.T) {
	const fstab = `# a comment
UUID=AB-12 / ext4 defaults 0 1
/dev/disk/by-label/my\040data /srv/my\040data xfs defaults
/dev/mapper/vg-home /home btrfs rw,subvol=/@home
/srv/my\040data/www /var/www none bind
/dev/sdb1 /secret ext4 defaults
/dev/sdc1 /gone ext4 nofail
/dev/sdd1 /media ext4 noauto
nas:/export /nas nfs defaults
`
	files := map[string]string{"etc/fstab": fstab, "home/hidden": "under the mount", "srv/my data/": "", "var/www/": "", "secret/": "", "gone/": "", "media/": "", "nas/": ""}
	copied := volumeWith(t, "disk0p1", "ext4", files, "UUID=other")
	root := volumeWith(t, "disk0p2", "ext4", files, "UUID=ab-12")
	data := volumeWith(t, "disk0p3", "xfs", map[string]string{"www/index": "hello"}, "LABEL=my data")
	home := volumeWith(t, "vg/home", "btrfs", map[string]string{"@home/ann": "notes", "@old/bob": "no"}, "/dev/mapper/vg-home")
	locked := &Volume{Name: "disk1p1", Type: "crypto_LUKS", Problem: "it is encrypted", Aliases: []string{"/dev/sdb1"}}
	tree := New([]*Volume{copied, root, data, home, locked})

	got, err := get(t, tree, "/")
	require.NoError(t, err)
	require.Equal(t, map[string]string{
		"root/etc/fstab": fstab, "root/home/ann": "notes", "root/srv/my data/www/index": "hello", "root/var/www/index": "hello",
		"root/secret": "the guest mounts /dev/sdb1 here: it is encrypted",
		"root/gone":   "the guest mounts /dev/sdc1 here: it is on none of the disks that can be read",
	}, got)

	l, err := list(t, tree, "", "")
	require.NoError(t, err)
	var points []string
	for _, f := range l.FileSystems {
		points = append(points, f.MountPoint)
	}
	require.Equal(t, []string{"", "/", "/srv/my data", "/home", "/secret"}, points)

	got, err = get(t, tree, "disk0p2:/home")
	require.NoError(t, err)
	require.Equal(t, map[string]string{"home/hidden": "under the mount"}, got)
	for _, path := range []string{"/secret", "/secret/key", "disk1p1:/"} {
		_, err = list(t, tree, path, "")
		require.ErrorContains(t, err, "it is encrypted", path)
	}
}

func TestARootInASubvolume(t *testing.T) {
	const fstab = "UUID=1 / btrfs subvol=@\nUUID=1 /home btrfs subvol=@home\n"
	v := volumeWith(t, "disk0", "btrfs", map[string]string{"0-snapshot/etc/fstab": fstab, "@/etc/fstab": fstab, "@/home/": "", "@/now": "1", "@home/ann": "2"}, "UUID=1")
	got, err := get(t, New([]*Volume{v}), "/")
	require.NoError(t, err)
	require.Equal(t, map[string]string{"root/etc/fstab": fstab, "root/now": "1", "root/home/ann": "2"}, got)
}

func TestLinksStayInTheGuest(t *testing.T) {
	tree := New([]*Volume{volumeWith(t, "disk0", "ext4", map[string]string{
		"etc/passwd": "the guest's", "absolute": "-> /etc", "up": "-> ../../../../../../../../etc", "loop": "-> loop", "host": "-> /proc/self",
	})})
	for _, path := range []string{"/absolute/passwd", "/up/passwd", "/../../etc/passwd", "disk0:/up/../absolute/passwd"} {
		got, err := get(t, tree, path)
		require.NoError(t, err, path)
		require.Equal(t, map[string]string{"passwd": "the guest's"}, got, path)
	}
	_, err := list(t, tree, "/loop", "")
	require.ErrorContains(t, err, "too many levels")
	_, err = list(t, tree, "/host", "")
	require.Equal(t, &fileproto.Error{NotFound: true, Text: "there is no file /host"}, err)

	got, err := get(t, tree, "/")
	require.NoError(t, err)
	require.Equal(t, "/proc/self", got["root/host"], "a download follows no link below its root")
}

func TestWindowsIsDriveC(t *testing.T) {
	tree := New([]*Volume{
		volumeWith(t, "disk0p1", "ntfs", map[string]string{"Recovery/": ""}),
		volumeWith(t, "disk0p2", "ntfs", map[string]string{"WINDOWS/system32/": "", "Users/Jürgen/Desktop/": ""}),
	})
	l, err := list(t, tree, "c:/users/JÜRGEN", "")
	require.NoError(t, err)
	require.Equal(t, "Desktop", l.Entries[0].Name)
	_, err = list(t, tree, "/Users", "")
	require.ErrorContains(t, err, "begin the path with one of C:/, disk0p1:/, disk0p2:/")
}

func TestABootPartitionIsNotTakenForAnEncryptedRoot(t *testing.T) {
	tree := New([]*Volume{volumeWith(t, "disk0p1", "ext4", map[string]string{"vmlinuz": ""}), {Name: "disk0p2", Type: "crypto_LUKS", Problem: "encrypted"}})
	_, err := list(t, tree, "/", "")
	require.ErrorContains(t, err, "no root file system")
}

func TestFilesWhoseContentIsElsewhere(t *testing.T) {
	const archive = 0x20
	for _, attributes := range []uint32{ntfsReparsePoint | ntfsSparse, ntfsReparsePoint | ntfsOffline, ntfsReparsePoint | ntfsRecall, ntfsEncrypted} {
		require.NotEmpty(t, problemOfAttributes(archive|attributes), "%#x", attributes)
	}
	for _, attributes := range []uint32{0, ntfsSparse, ntfsReparsePoint} {
		require.Empty(t, problemOfAttributes(archive|attributes), "%#x", attributes)
	}
}

func TestALongFolderComesInPages(t *testing.T) {
	files := map[string]string{}
	for i := range 2*fileproto.MaxEntries + 1 {
		files[fmt.Sprintf("%d\xe4", i)] = ""
	}
	tree := New([]*Volume{volumeWith(t, "disk0", "ext4", files)})
	var sizes []int
	for after, more := "", true; more; {
		l, err := list(t, tree, "/", after) // it checks that the names ascend
		require.NoError(t, err)
		sizes = append(sizes, len(l.Entries))
		after, more = l.Entries[len(l.Entries)-1].Name, l.More
	}
	require.Equal(t, []int{fileproto.MaxEntries, fileproto.MaxEntries, 1}, sizes)
}

func TestHolesAndSpecialFiles(t *testing.T) {
	v := volumeWith(t, "disk0", "ext4", nil)
	f, err := os.Create(filepath.Join(v.Dir, "sparse"))
	require.NoError(t, err)
	data := bytes.Repeat([]byte("x"), 64<<10)
	_, err = f.WriteAt(data, 1<<20)
	require.NoError(t, errors.Join(err, f.Truncate(4<<20), f.Close(), syscall.Mkfifo(filepath.Join(v.Dir, "pipe"), 0o600)))

	got, err := get(t, New([]*Volume{v}), "/") // opening the pipe would hang
	require.NoError(t, err)
	require.Equal(t, map[string]string{"root/pipe": "", "root/sparse": "<1048576 zeroes>" + string(data) + "<3080192 zeroes>"}, got)
}

func TestAFileThatEndsEarlyIsBroken(t *testing.T) {
	v := volumeWith(t, "disk0", "ext4", map[string]string{"short": "abc"})
	var out bytes.Buffer
	s := newSender(nil)
	s.stream = fileproto.NewWriter(&out)
	require.NoError(t, s.sendFile(node{file: filepath.Join(v.Dir, "short")}, fileproto.Entry{Name: "short", Kind: fileproto.File, Size: 5}, 0))
	r := fileproto.NewReader(&out)
	_, err := r.Next()
	require.NoError(t, err)
	require.Equal(t, &fileproto.BrokenError{Text: "it is shorter than its size says"}, r.Content(new(textSink)))
}

func TestANameThatAFolderHasTwiceIsAProblem(t *testing.T) {
	v := volumeWith(t, "disk0", "ext4", map[string]string{"a": "1", "b": "2"})
	root, err := viewOf(v, v.Dir).resolve("/")
	require.NoError(t, err)
	_, e, next := root.entryAt([]string{"a", "a", "b"}, 0)
	require.Contains(t, e.Problem, "several files")
	require.Equal(t, 2, next)
}

// The folders of this PC have no attributes of NTFS.
func TestAFileOfNTFSIsNotTrustedWithoutItsAttributes(t *testing.T) {
	got, err := get(t, New([]*Volume{volumeWith(t, "disk0", "ntfs", map[string]string{"a": "1"})}), "disk0:/a")
	require.NoError(t, err)
	require.Contains(t, got["a"], "its attributes cannot be read")
}

// A folder stands for a file that opens, and fails each read.
func TestAFileIsReadBeforeItsHolesAreTrusted(t *testing.T) {
	_, err := newSender(nil).open(t.TempDir(), 1<<20)
	require.ErrorIs(t, err, syscall.EISDIR)
}

func TestOnlyAFailedReadIsAnIOError(t *testing.T) {
	require.True(t, reason(&os.PathError{Op: "read", Path: "/mnt/0/a", Err: syscall.EIO}).IOError)
	require.False(t, reason(syscall.EUCLEAN).IOError)

	root := volumeWith(t, "disk0p1", "ext4", map[string]string{"etc/fstab": "/dev/sdb1 /srv xfs defaults\n", "srv/.keep": ""})
	tree := New([]*Volume{root, {Name: "disk1p1", Problem: "unreadable", IOError: true, Aliases: []string{"/dev/sdb1"}}})
	l, err := list(t, tree, "/", "")
	require.NoError(t, err)
	require.Equal(t, []bool{false, true}, []bool{l.Entries[0].IOError, l.Entries[1].IOError})
	for path, want := range map[string]bool{"/srv": true, "/srv/www": true, "disk1p1:/": true, "/input/output error": false} {
		_, err := list(t, tree, path, "")
		var refused *fileproto.Error
		require.ErrorAs(t, err, &refused)
		require.Equal(t, want, refused.IOError, path)
	}
}
