package main

import (
	"bytes"
	"context"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/api/keys"
	"ringo/ctl/cli"
)

// TestMain keeps the tests away from the keys of whoever runs them.
func TestMain(m *testing.M) {
	dir, err := os.MkdirTemp("", "ringoctl")
	if err != nil {
		panic(err)
	}
	os.Setenv("RINGO_CONFIG", dir)
	code := m.Run()
	os.RemoveAll(dir)
	os.Exit(code)
}

const (
	exitOK, exitFailed, exitUsage  = cli.ExitOK, cli.ExitFailed, cli.ExitUsage
	exitUnreachable, exitForbidden = cli.ExitUnreachable, cli.ExitForbidden
	exitAbsent, exitConflict       = cli.ExitAbsent, cli.ExitConflict
)

// call runs one command line.
func call(args ...string) (code int, out, errOut string) {
	var o, e bytes.Buffer
	code = run(context.Background(), args, &o, &e)
	return code, o.String(), e.String()
}

// sources makes a folder with ringo.yaml and its files.
func sources(t *testing.T) string {
	t.Helper()
	dir := t.TempDir()
	write := func(name, text string) {
		require.NoError(t, os.WriteFile(filepath.Join(dir, name), []byte(text), 0o644))
	}
	write("ringo.yaml", "vms:\n- name: demo\n  memory: 256M\n  kernel: vmlinuz\n")
	write("vmlinuz", "kernel")
	return dir
}

func TestWrongCalls(t *testing.T) {
	for _, args := range [][]string{
		{}, {"bundel"}, {"bundle"}, {"bundle", "mke"}, {"version", "now"}, {"help", "me"},
		{"bundle", "make"}, {"bundle", "make", "dir"}, {"bundle", "make", "-o"},
		{"bundle", "make", "-x", "-o", "a", "b"}, {"bundle", "make", "-o", "a", "b", "c"},
		{"bundle", "check"}, {"bundle", "list", "a", "b"},
	} {
		code, out, errOut := call(args...)
		require.Equal(t, exitUsage, code, args)
		require.Empty(t, out, args)
		require.Regexp(t, "[Uu]sage:", errOut, args)
	}
}

func TestHelp(t *testing.T) {
	for _, args := range [][]string{
		{"help", "bundle"}, {"bundle", "make", "-h"}, {"help", "bundle", "make"},
		{"bundle", "-h"}, {"bundle", "--help"}, {"bundle", "help"}, {"-h", "bundle"}, {"bundle", "help", "make"},
		{"bundle", "make", "-o", "x", "dir", "--help"}, {"bundle", "make", "dir", "-h"},
	} {
		code, out, errOut := call(args...)
		require.Equal(t, exitOK, code, args)
		require.Empty(t, errOut, args)
		require.Contains(t, out, "make a bundle from ringo.yaml", args)
	}
	for _, args := range [][]string{{"help"}, {"-h"}, {"-help"}, {"--help"}, {"help", "-h"}} {
		screen := strings.Join(strings.Split(ok(t, args...), "\n")[:24], "\n")
		require.Regexp(t, `(?s)ringoctl try .*ringoctl node adopt .*ringoctl vm create .*ringoctl backup create `, screen)
		require.NotContains(t, screen, "bundle")
	}
	_, out, _ := call("help", "bundle")
	require.NotContains(t, out, "version")
	for _, name := range []string{"check", "list"} {
		code, out, _ := call("bundle", name, "x", "-h")
		require.Equal(t, exitOK, code)
		require.Contains(t, out, "ringoctl bundle "+name+" FILE")
	}
	code, _, errOut := call("bundel", "-h")
	require.Equal(t, exitUsage, code)
	require.Contains(t, errOut, `there is no command "bundel"`)
	code, _, errOut = call("bundle", "mke")
	require.Equal(t, exitUsage, code)
	require.Contains(t, errOut, "did you mean this?\n  ringoctl bundle make\n")
	require.NotContains(t, errOut, "ringoctl version")
}

func TestVersion(t *testing.T) {
	for _, word := range []string{"version", "--version", "-v"} {
		code, out, _ := call(word)
		require.Equal(t, exitOK, code, word)
		require.Regexp(t, `^ringoctl 0\.\d+\S*, machine versions: ringo-1`, out)
	}
}

func TestMakeCheckList(t *testing.T) {
	dir := sources(t)
	file := filepath.Join(t.TempDir(), "demo.bundle")
	code, _, errOut := call("bundle", "make", dir, "-o", file)
	require.Equal(t, exitOK, code, errOut)
	first, err := os.ReadFile(file)
	require.NoError(t, err)

	code, _, errOut = call("bundle", "make", "-o", file, filepath.Join(dir, "ringo.yaml"))
	require.Equal(t, exitOK, code, errOut)
	second, err := os.ReadFile(file)
	require.NoError(t, err)
	require.Equal(t, first, second, "the same sources give the same bundle")
	left, err := os.ReadDir(filepath.Dir(file))
	require.NoError(t, err)
	require.Len(t, left, 1, "no temporary file stays")

	code, out, _ := call("bundle", "check", file)
	require.Equal(t, exitOK, code)
	require.Contains(t, out, "sound; node ringo, 1 VMs, 256M of memory")

	code, out, _ = call("bundle", "list", file)
	require.Equal(t, exitOK, code)
	require.Contains(t, out, "demo")
	require.Contains(t, out, "vmlinuz")
}

func TestFilesElsewhere(t *testing.T) {
	dir, files := sources(t), t.TempDir()
	require.NoError(t, os.Rename(filepath.Join(dir, "vmlinuz"), filepath.Join(files, "vmlinuz")))
	file := filepath.Join(t.TempDir(), "demo.bundle")
	code, _, errOut := call("bundle", "make", "-files", files, "-o", file, dir)
	require.Equal(t, exitOK, code, errOut)
	ok(t, "bundle", "check", file)
	ok(t, "bundle", "make", "-files="+files, "--keys", "none", "--o", file, dir)
}

func TestFailures(t *testing.T) {
	dir := sources(t)
	require.NoError(t, os.Remove(filepath.Join(dir, "vmlinuz")))
	file := filepath.Join(t.TempDir(), "demo.bundle")
	code, _, errOut := call("bundle", "make", "-o", file, dir)
	require.Equal(t, exitFailed, code)
	require.Contains(t, errOut, "ringo.yaml:4: vms[0].kernel: no such file")
	require.NoFileExists(t, file)

	broken := filepath.Join(t.TempDir(), "broken")
	require.NoError(t, os.WriteFile(broken, []byte("not an archive"), 0o644))
	for _, args := range [][]string{
		{"bundle", "check", broken}, {"bundle", "list", broken}, {"bundle", "check", file},
		{"bundle", "make", "-o", file, filepath.Join(dir, "absent")},
		{"bundle", "make", "-o", filepath.Join(dir, "no", "such", "folder"), sources(t)},
	} {
		code, _, errOut := call(args...)
		require.Equal(t, exitFailed, code, args)
		require.NotEmpty(t, errOut, args)
	}
}

func TestWriteWholeKeepsTheOldFile(t *testing.T) {
	dir := t.TempDir()
	require.Error(t, keys.WriteFile(dir, []byte("x"), 0o644), "a folder is in the way")
	left, err := os.ReadDir(filepath.Dir(dir))
	require.NoError(t, err)
	require.Len(t, left, 1)
}

// TestWrongFiles: what was given, what it is and what to do.
func TestWrongFiles(t *testing.T) {
	dir := sources(t)
	good := filepath.Join(t.TempDir(), "demo.bundle")
	code, _, errOut := call("bundle", "make", "-o", good, dir)
	require.Equal(t, exitOK, code, errOut)
	write := func(name, text string) string {
		path := filepath.Join(t.TempDir(), name)
		require.NoError(t, os.WriteFile(path, []byte(text), 0o644))
		return path
	}
	require.NoError(t, os.Mkdir(filepath.Join(dir, "boot"), 0o755))
	require.NoError(t, os.WriteFile(filepath.Join(dir, "boot", "Kernel"), []byte("kernel"), 0o644))
	yaml := filepath.Join(dir, "ringo.yaml")
	for _, c := range []struct {
		want string
		args []string
	}{
		{"is a folder; ringoctl bundle make -o FILE " + dir + " makes a bundle of it", []string{"check", dir}},
		{"no such file or directory", []string{"list", filepath.Join(dir, "absent")}},
		{"the file is empty", []string{"check", write("empty", "")}},
		{"it looks like a ringo.yaml; make a bundle of it", []string{"check", yaml}},
		{"it is compressed: unpack it first, with gunzip", []string{"list", write("x.gz", "\x1f\x8b\x08")}},
		{"it is a cpio archive of another kind", []string{"list", write("old", "070707")}},
		{"which goes into a bundle by the key kernel", []string{"list", write("vmlinuz", "MZ")}},
		{"it is a tar archive", []string{"list", write("x.tar", strings.Repeat("\x00", 257)+"ustar\x00")}},
		{"is a bundle already", []string{"make", "-o", good, good}},
		{"is a folder; name a file to write", []string{"make", "-o", dir, dir}},
		{"cannot be written", []string{"make", "-o", filepath.Join(dir, "no", "x"), dir}},
		{"would write over a file that goes into the bundle", []string{"make", "-o", yaml, dir}},
		{"would write over", []string{"make", "-o", filepath.Join(dir, "vmlinuz"), dir}},
		{`no such file or directory; there is "boot/Kernel"`, []string{"make", "-o", good, "-files", dir,
			write("ringo.yaml", "vms:\n- name: demo\n  memory: 256M\n  kernel: Boot\\kernel\n")}},
		{"ringo.yaml:1: not valid YAML: column 6 has the byte 0xe4", []string{"make", "-o", good, write("ringo.yaml", "# Ger\xe4te")}},
	} {
		before, err := os.ReadFile(good)
		require.NoError(t, err)
		code, out, errOut := call(append([]string{"bundle"}, c.args...)...)
		require.Equal(t, exitFailed, code, c.args)
		require.Empty(t, out)
		require.Contains(t, errOut, c.want)
		after, err := os.ReadFile(good)
		require.NoError(t, err)
		require.Equal(t, before, after)
	}
}

func TestNotes(t *testing.T) {
	dir := sources(t)
	yaml := filepath.Join(dir, "ringo.yaml")
	require.NoError(t, os.WriteFile(yaml, []byte("vms:\n- name: demo\n  memory: 256M\n  kernel: vmlinuz\n  cmdline: “quiet”\n"), 0o644))
	file := filepath.Join(t.TempDir(), "demo.bundle")
	for _, args := range [][]string{{"make", "-o", file, dir}, {"check", file}} {
		code, out, errOut := call(append([]string{"bundle"}, args...)...)
		require.Equal(t, exitOK, code, errOut)
		require.Contains(t, out, `ringo.yaml:5: vms[0].cmdline: note: character 1 is a curly quote, U+201C; the kernel gets "quiet".`)
	}
}
