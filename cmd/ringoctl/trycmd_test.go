//go:build !windows

package main

import (
	"os"
	"path/filepath"
	"regexp"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/api/bundle"
	"ringo/api/keys"
	"ringo/ctl/workstation"
)

// fakeQEMU is a program that prints its arguments.
func fakeQEMU(t *testing.T) string {
	t.Helper()
	name := filepath.Join(t.TempDir(), "qemu")
	require.NoError(t, os.WriteFile(name, []byte("#!/bin/sh\nprintf 'QEMU %s\\n' \"$*\"\n"), 0o700))
	return name
}

func TestTry(t *testing.T) {
	dir := sources(t)
	yaml := "node: {name: web}\nnetworks: [{name: lan, uplinks: [eth0], addresses: dhcp}]\n" +
		"vms: [{name: demo, memory: 3G, kernel: vmlinuz, nics: [{network: lan}]}]\n"
	require.NoError(t, os.WriteFile(filepath.Join(dir, "ringo.yaml"), []byte(yaml), 0o600))
	made := filepath.Join(dir, "my.bundle")
	ok(t, "bundle", "make", "-o", made, dir)
	home := t.TempDir()
	t.Setenv("XDG_DATA_HOME", home)
	t.Setenv("HOME", home)
	image := write(t, "image")

	out := ok(t, "try", made, "--accel", "tcg", "--qemu", fakeQEMU(t), "--image", image, "--options", "attach=no")
	require.Regexp(t, `(?m)^Ringo's web page: https://127\.0\.0\.1:\d+/ .*\n  user      admin\n  password  [a-z2-7-]{23}\n`, out)
	require.Regexp(t, `web server, once it is up: http://127\.0\.0\.1:\d+/`, out)
	require.Regexp(t, `QEMU .*-m 3680M .*-kernel `+image+` .*-append live=on attach=no `, out)
	require.Contains(t, out, "Accelerator: emulation (TCG), because it was asked for.\n")
	data, err := workstation.DataFolder("my")
	require.NoError(t, err)
	require.Contains(t, ok(t, "context", "list", "--config", filepath.Join(data, "keys")), "web")

	b, err := bundle.Parse(read(t, filepath.Join(data, "node.bundle")))
	require.NoError(t, err)
	k, err := keys.Parse(b.Keys())
	require.NoError(t, err)
	require.Equal(t, "web", k.Name)
	_, has := b.File("vmlinuz")
	require.True(t, has)

	again := ok(t, "try", made, "--accel", "kvm", "--qemu", fakeQEMU(t), "--image", image)
	require.Contains(t, again, "QEMU -accel kvm -cpu host ")
	require.Contains(t, again, passwordIn(t, out), "the keys stay")
}

var passwordLine = regexp.MustCompile(`password  \S+`)

// passwordIn finds the password that try has printed.
func passwordIn(t *testing.T, out string) string {
	t.Helper()
	found := passwordLine.FindString(out)
	require.NotEmpty(t, found)
	return found
}

func TestTryWithoutQEMU(t *testing.T) {
	t.Setenv("PATH", t.TempDir())
	errOut := errorOf(t, exitFailed, "try")
	require.Contains(t, errOut, "there is no qemu-system-x86_64 on this PC")
	require.Contains(t, errOut, "apt install qemu-system-x86")
	refusedWith(t, exitFailed, "say by --image", "try", "--qemu", fakeQEMU(t))
}
