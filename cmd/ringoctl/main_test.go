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

func first(code int, _, _ string) int { return code }

// ok runs a command line that must exit with 0, and returns its standard output.
func ok(t *testing.T, args ...string) string {
	t.Helper()
	code, out, errOut := call(args...)
	require.Equal(t, exitOK, code, "%v: %s", args, errOut)
	return out
}

// succeeds is ok that also returns the standard error.
func succeeds(t *testing.T, args ...string) string {
	t.Helper()
	code, out, errOut := call(args...)
	require.Equal(t, exitOK, code, "%v: %s", args, errOut)
	return out + errOut
}

// fails is succeeds for any other exit code.
func fails(t *testing.T, args ...string) string {
	t.Helper()
	code, out, errOut := call(args...)
	require.NotEqual(t, exitOK, code, "%v: %s", args, errOut)
	return out + errOut
}

// refused runs a command line that must fail with a message.
func refused(t *testing.T, message string, args ...string) {
	t.Helper()
	code, _, errOut := call(args...)
	require.NotEqual(t, exitOK, code, args)
	require.Contains(t, errOut, message, args)
}

// refusedWith is refused with a certain exit code.
func refusedWith(t *testing.T, want int, message string, args ...string) {
	t.Helper()
	require.Contains(t, errorOf(t, want, args...), message, args)
}

// errorOf runs a command line that must exit with a code, and returns its standard error.
func errorOf(t *testing.T, want int, args ...string) string {
	t.Helper()
	code, _, errOut := call(args...)
	require.Equal(t, want, code, "%v: %s", args, errOut)
	return errOut
}

func read(t *testing.T, file string) []byte {
	t.Helper()
	content, err := os.ReadFile(file)
	require.NoError(t, err)
	return content
}

// sources makes a folder with ringo.yaml and its files.
func sources(t *testing.T) string {
	t.Helper()
	return filesIn(t, map[string]string{"ringo.yaml": "vms:\n- name: demo\n  memory: 256M\n  kernel: vmlinuz\n", "vmlinuz": "kernel"})("")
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
		require.Contains(t, ok(t, "bundle", name, "x", "-h"), "ringoctl bundle "+name+" FILE")
	}
	refusedWith(t, exitUsage, `there is no command "bundel"`, "bundel", "-h")
	errOut := errorOf(t, exitUsage, "bundle", "mke")
	require.Contains(t, errOut, "did you mean this?\n  ringoctl bundle make\n")
	require.NotContains(t, errOut, "ringoctl version")
}

func TestVersion(t *testing.T) {
	for _, word := range []string{"version", "--version", "-v"} {
		out := ok(t, word)
		require.Regexp(t, `^ringoctl 0\.\d+\S*, machine versions: ringo-1`, out)
	}
}

func TestMakeCheckList(t *testing.T) {
	dir := sources(t)
	file := filepath.Join(t.TempDir(), "demo.bundle")
	ok(t, "bundle", "make", dir, "-o", file)
	first := read(t, file)

	ok(t, "bundle", "make", "-o", file, filepath.Join(dir, "ringo.yaml"))
	require.Equal(t, first, read(t, file), "the same sources give the same bundle")
	left, err := os.ReadDir(filepath.Dir(file))
	require.NoError(t, err)
	require.Len(t, left, 1, "no temporary file stays")

	require.Contains(t, ok(t, "bundle", "check", file), "sound; node ringo, 1 VMs, 256M of memory")

	out := ok(t, "bundle", "list", file)
	require.Contains(t, out, "demo")
	require.Contains(t, out, "vmlinuz")
}

func TestFilesElsewhere(t *testing.T) {
	dir, files := sources(t), t.TempDir()
	require.NoError(t, os.Rename(filepath.Join(dir, "vmlinuz"), filepath.Join(files, "vmlinuz")))
	file := filepath.Join(t.TempDir(), "demo.bundle")
	ok(t, "bundle", "make", "-files", files, "-o", file, dir)
	ok(t, "bundle", "check", file)
	ok(t, "bundle", "make", "-files="+files, "--keys", "none", "--o", file, dir)
}

func TestFailures(t *testing.T) {
	dir := sources(t)
	require.NoError(t, os.Remove(filepath.Join(dir, "vmlinuz")))
	file := filepath.Join(t.TempDir(), "demo.bundle")
	refusedWith(t, exitFailed, "ringo.yaml:4: vms[0].kernel: no such file", "bundle", "make", "-o", file, dir)
	require.NoFileExists(t, file)

	broken := filepath.Join(t.TempDir(), "broken")
	require.NoError(t, os.WriteFile(broken, []byte("not an archive"), 0o644))
	for _, args := range [][]string{
		{"bundle", "check", broken}, {"bundle", "list", broken}, {"bundle", "check", file},
		{"bundle", "make", "-o", file, filepath.Join(dir, "absent")},
		{"bundle", "make", "-o", filepath.Join(dir, "no", "such", "folder"), sources(t)},
	} {
		errOut := errorOf(t, exitFailed, args...)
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
	ok(t, "bundle", "make", "-o", good, dir)
	write := func(name, text string) string { return filesIn(t, map[string]string{name: text})(name) }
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
		before := read(t, good)
		code, out, errOut := call(append([]string{"bundle"}, c.args...)...)
		require.Equal(t, exitFailed, code, c.args)
		require.Empty(t, out)
		require.Contains(t, errOut, c.want)
		require.Equal(t, before, read(t, good))
	}
}

func TestNotes(t *testing.T) {
	dir := sources(t)
	yaml := filepath.Join(dir, "ringo.yaml")
	require.NoError(t, os.WriteFile(yaml, []byte("vms:\n- name: demo\n  memory: 256M\n  kernel: vmlinuz\n  cmdline: “quiet”\n"), 0o644))
	file := filepath.Join(t.TempDir(), "demo.bundle")
	for _, args := range [][]string{{"make", "-o", file, dir}, {"check", file}} {
		require.Contains(t, ok(t, append([]string{"bundle"}, args...)...), `ringo.yaml:5: vms[0].cmdline: note: character 1 is a curly quote, U+201C; the kernel gets "quiet".`)
	}
}
