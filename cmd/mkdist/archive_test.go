package main

import (
	"archive/zip"
	"bytes"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/testkit/tier"

	sources "ringo/internal/release"
)

var (
	trial  = release{version: "1.2+3", at: time.Unix(1_700_000_000, 0).UTC()}
	sample = []file{
		{name: "usr/bin/tool", data: []byte("#!/bin/sh\n"), runs: true},
		{name: "usr/a/same", same: "usr/share/text"},
		{name: "usr/share/text", data: []byte("text")},
	}
)

// TestPackage: dpkg takes what deb makes.
func TestPackage(t *testing.T) {
	if _, err := exec.LookPath("dpkg-deb"); err != nil {
		t.Skip("there is no dpkg here")
	}
	data, err := trial.deb(sample)
	require.NoError(t, err)
	again, err := trial.deb([]file{sample[2], sample[0], sample[1]})
	require.NoError(t, err)
	require.Equal(t, data, again, "the order does not matter")

	dir := t.TempDir()
	name := filepath.Join(dir, "x.deb")
	require.NoError(t, os.WriteFile(name, data, 0o600))
	out, err := exec.Command("dpkg-deb", "-f", name, "Package", "Version", "Installed-Size").CombinedOutput()
	require.NoError(t, err, string(out))
	require.Equal(t, "Package: ringo\nVersion: 1:1.2+3\nInstalled-Size: 2\n", string(out))
	out, err = exec.Command("dpkg", "-x", name, dir).CombinedOutput()
	require.NoError(t, err, string(out))
	require.Empty(t, string(out))
	info, err := os.Stat(filepath.Join(dir, "usr/bin/tool"))
	require.NoError(t, err)
	require.EqualValues(t, 0o755, info.Mode().Perm())
	require.Equal(t, trial.at, info.ModTime().UTC())
	text, err := os.ReadFile(filepath.Join(dir, "usr/a/same"))
	require.NoError(t, err)
	require.Equal(t, "text", string(text))

	out, err = exec.Command("dpkg", "-e", name, dir).CombinedOutput()
	require.NoError(t, err, string(out))
	check := exec.Command("md5sum", "-c", "--quiet", "md5sums")
	check.Dir = dir
	out, err = check.CombinedOutput()
	require.NoError(t, err, string(out))
}

func TestZip(t *testing.T) {
	data, err := trial.zip(sample[:1])
	require.NoError(t, err)
	z, err := zip.NewReader(bytes.NewReader(data), int64(len(data)))
	require.NoError(t, err)
	require.Equal(t, "usr/bin/tool", z.File[0].Name)
	require.True(t, trial.at.Equal(z.File[0].Modified))
}

func TestVersions(t *testing.T) {
	t.Setenv("SOURCE_DATE_EPOCH", "1700000000")
	r, err := newRelease("1.0")
	require.NoError(t, err)
	require.Equal(t, release{version: "1.0", at: trial.at}, *r)
	for _, bad := range []string{"v1", "1-2", "1/2", "1 2"} {
		_, err := newRelease(bad)
		require.Error(t, err, bad)
	}
	t.Setenv("PATH", t.TempDir()) // without git
	r, err = newRelease("")
	require.NoError(t, err)
	require.Contains(t, []string{sources.Number, sources.Number + "~dev20231114221320"}, r.version)
	t.Setenv("SOURCE_DATE_EPOCH", "today")
	_, err = newRelease("")
	require.ErrorContains(t, err, "SOURCE_DATE_EPOCH")
}

func TestPackagesUpgradeInTheOrderOfTheirSources(t *testing.T) {
	if _, err := exec.LookPath("dpkg"); err != nil {
		t.Skip("dpkg is missing")
	}
	versions := []string{"0.20261230"} // of release 0.3
	for _, seconds := range []string{"1800000000", "1800000001"} {
		t.Setenv("SOURCE_DATE_EPOCH", seconds)
		r, err := newRelease("")
		require.NoError(t, err)
		versions = append(versions, epoch+":"+r.version)
	}
	versions = slices.Compact(append(versions, epoch+":"+sources.Number))
	for i := 1; i < len(versions); i++ {
		require.NoError(t, exec.Command("dpkg", "--compare-versions", versions[i-1], "lt", versions[i]).Run(), versions[i])
	}
}

// TestLicences: everything that is linked has one, and Go's own modules are among it.
func TestLicences(t *testing.T) {
	tier.DependsOn(t, "../..") // any import can add a module
	t.Chdir("../..")
	all, err := modules()
	require.NoError(t, err)
	require.Greater(t, len(all), 10)
	for _, m := range all {
		_, dir, _ := strings.Cut(m, "\t")
		texts, err := terms(dir)
		require.NoError(t, err)
		require.NotEmpty(t, texts, m)
	}
	require.Contains(t, strings.Join(all, "\n"), "github.com/u-root/u-root ")
}
