package extract

import (
	"bytes"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/internal/fileproto"
)

// stream builds a stream whose root is the folder etc.
type stream struct {
	bytes.Buffer
	w *fileproto.Writer
}

func newStream() *stream {
	s := &stream{}
	s.w = fileproto.NewWriter(&s.Buffer)
	s.add(0, fileproto.Entry{Name: "etc", Kind: fileproto.Folder, Mode: 0o755, Modified: 1000}, "")
	return s
}

func (s *stream) add(depth int, e fileproto.Entry, content string) {
	_ = s.w.Entry(e, depth) // a buffer takes everything
	_, _ = io.WriteString(s.w, content)
}

func (s *stream) file(depth int, name, content string) {
	s.add(depth, fileproto.Entry{Name: name, Kind: fileproto.File, Size: uint64(len(content)), Mode: 0o644}, content)
}

func into(dir string, s io.Reader) (r Result, missed []string, err error) {
	r, err = Into(dir, s, Options{Missed: func(path, why string) { missed = append(missed, path+": "+why) }, Progress: func(uint64, uint64) {}})
	return r, missed, err
}

func namesIn(t *testing.T, dir string) (names []string) {
	require.NoError(t, filepath.WalkDir(dir, func(name string, _ fs.DirEntry, err error) error {
		names = append(names, strings.TrimPrefix(name, dir))
		return err
	}))
	return names[1:]
}

func TestATreeKeepsItsContentAndHarmlessMetadata(t *testing.T) {
	s, dir := newStream(), filepath.Join(t.TempDir(), "new")
	s.add(1, fileproto.Entry{Name: "closed", Kind: fileproto.Folder, Mode: 0o500}, "")
	s.file(2, "latin1-%E4", "text")
	s.add(1, fileproto.Entry{Name: "link", Kind: fileproto.Link, Target: "/etc/passwd"}, "")
	s.add(1, fileproto.Entry{Name: "pipe", Kind: fileproto.Special}, "")
	s.add(1, fileproto.Entry{Name: "sudo", Kind: fileproto.File, Size: 1 << 20, Mode: 0o6755, Modified: 2000}, "x")
	require.NoError(t, s.w.Skip(1<<20-1))
	require.NoError(t, s.w.End())
	t.Cleanup(func() { _ = os.Chmod(dir+"/etc/closed", 0o700) })

	r, missed, err := into(dir, s)
	require.NoError(t, err)
	require.Empty(t, missed)
	require.Equal(t, Result{Path: dir + "/etc", Files: 3, Bytes: 1<<20 + 4, Special: 1}, r)
	require.Equal(t, []string{"/etc", "/etc/closed", "/etc/closed/latin1-\xe4", "/etc/link", "/etc/sudo"}, namesIn(t, dir))
	info, err := os.Stat(dir + "/etc/sudo")
	require.NoError(t, err)
	require.Equal(t, []any{fs.FileMode(0o755), int64(1 << 20), int64(2000)}, []any{info.Mode(), info.Size(), info.ModTime().Unix()})
	info, err = os.Stat(dir + "/etc")
	require.NoError(t, err)
	require.EqualValues(t, 1000, info.ModTime().Unix())
}

func TestWhatIsMissedIsNamedAndLeavesNoFile(t *testing.T) {
	s, dir, long := newStream(), t.TempDir(), strings.Repeat("z", 300)
	s.add(1, fileproto.Entry{Name: "a", Kind: fileproto.File, Size: 9, Problem: "deduplicated"}, "")
	s.add(1, fileproto.Entry{Name: "b", Kind: fileproto.File, Size: 9}, "half")
	require.NoError(t, s.w.Break(fileproto.Failure{Text: "damaged"}))
	s.file(1, "c", "whole")
	s.add(1, fileproto.Entry{Name: long, Kind: fileproto.Folder}, "")
	s.file(2, "inside", "must not land in etc")
	require.NoError(t, s.w.End())

	r, missed, err := into(dir, s)
	require.NoError(t, err)
	require.Equal(t, []string{
		"etc/a: deduplicated", "etc/b: damaged", "etc/" + long + ": on this PC: file name too long", "etc/" + long + "/inside: on this PC: its folder could not be made",
	}, missed)
	require.EqualValues(t, 4, r.Missed)
	require.Equal(t, []string{"/etc", "/etc/c"}, namesIn(t, dir))
}

func TestACutStreamLeavesNothingThatLooksWhole(t *testing.T) {
	s, dir := newStream(), t.TempDir()
	s.file(1, "a", "whole")
	s.add(1, fileproto.Entry{Name: "b", Kind: fileproto.File, Size: 9}, "half")
	_, _, err := into(dir, s)
	require.ErrorIs(t, err, io.ErrUnexpectedEOF)
	names := namesIn(t, dir)
	require.Regexp(t, `^/incomplete-\w+ /incomplete-\w+/a$`, strings.Join(names, " "))
	require.ErrorContains(t, err, dir+names[0])
}

func TestNothingIsOverwrittenOrFollowed(t *testing.T) {
	s, dir, outside := newStream(), t.TempDir(), t.TempDir()
	s.file(1, "passwd", "hostile")
	require.NoError(t, s.w.End())
	require.NoError(t, os.Symlink(outside, dir+"/etc")) // as an earlier download may have left it
	_, _, err := into(dir, s)
	require.ErrorContains(t, err, "is not overwritten")
	require.Empty(t, namesIn(t, outside))
}

func TestAFileThatAppearsMeanwhileIsNotOverwritten(t *testing.T) {
	s, dir := &stream{}, t.TempDir()
	s.w = fileproto.NewWriter(&s.Buffer)
	s.file(0, "notes", "old")
	require.NoError(t, s.w.End())
	write := func(uint64, uint64) { require.NoError(t, os.WriteFile(dir+"/notes", []byte("new"), 0o600)) }
	_, err := Into(dir, s, Options{Missed: func(string, string) {}, Progress: write})
	require.ErrorContains(t, err, "is not overwritten")
	text, err := os.ReadFile(dir + "/notes")
	require.NoError(t, err)
	require.Equal(t, "new", string(text))
}
