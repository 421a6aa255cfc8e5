package web_test

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/storage/block"
	"ringo/storage/pool"
	"ringo/testkit/browser"
	"ringo/testkit/tier"
)

// TestCostOfRequests: an upload leaves zeroes out, and a chart asks for its own VM alone.
func TestCostOfRequests(t *testing.T) {
	t.Parallel()
	n, address, password := site(t)
	p := browser.Open(t, address+"/#/vms")
	p.See("Log in")
	p.Fill("User", "ann")
	p.Fill("Password", password)
	p.Key("Enter")
	p.See("0 of 3 running")
	p.Eval(`{
		const fetch = window.fetch
		Object.assign(window, {asked: [], sent: 0})
		window.fetch = (url, o) => { asked.push(url); sent += o.body?.size ?? 0; return fetch(url, o) }
	}`)

	image := make([]byte, 9<<20+3)
	for _, at := range []int{4095, 4096, 5 << 20, 8 << 20, len(image) - 1} {
		image[at] = 1
	}
	file := filepath.Join(t.TempDir(), "thin.img")
	require.NoError(t, os.WriteFile(file, image, 0o600))
	newVM(p, "thin")
	chooseImage(p, file)
	p.Click("Create")
	p.See("volume main/thin-disk0")
	p.Wait(`asked.some(url => url.includes("history"))`)
	require.Equal(t, true, p.Eval(`asked.every(url => !url.includes("history") || url === "/v1/history?vm=thin")`))
	require.Equal(t, true, p.Eval(`sent > 0 && sent < 20000`))

	volumes, name, err := n.Pools.Volume("main/thin-disk0")
	require.NoError(t, err)
	require.NoError(t, volumes.Copy(name, "copy", pool.CopyOptions{Resting: true, Progress: func(uint64) error { return nil }}))
	d, err := volumes.Volume("copy")
	require.NoError(t, err)
	defer d.Close()
	got := make([]byte, len(image))
	_, err = block.Reader(d).ReadAt(got, 0)
	require.NoError(t, err)
	require.True(t, bytes.Equal(image, got))
}

// TestUploadOfAVMDKInSeveralFiles, of which one has a name that is too long for a tar header.
func TestUploadOfAVMDKInSeveralFiles(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	s, c := siteWithVolume(t)
	dir, long := t.TempDir(), strings.Repeat("é", 60)+".vmdk"
	first, second := strings.Repeat("a", 1024), strings.Repeat("b", 512)
	var files []string
	for _, f := range [][2]string{
		{"web-flat.vmdk", first}, {long, second},
		{"web.vmdk", "# Disk DescriptorFile\nRW 2 FLAT \"web-flat.vmdk\" 0\nRW 1 FLAT \"" + long + "\" 0\n"},
	} {
		files = append(files, filepath.Join(dir, f[0]))
		require.NoError(t, os.WriteFile(filepath.Join(dir, f[0]), []byte(f[1]), 0o600))
	}
	p := logIn(t, s)
	p.See("other")
	p.Click("Storage")
	upload := func(says string, files ...string) {
		p.Click("Upload an image")
		p.Upload("dialog[open] input[type=file]", files...)
		p.Wait(`[...document.querySelectorAll("dialog[open] input")].some(i => i.value.startsWith("web"))`)
		p.Click("Upload")
		p.See(says)
	}
	upload("one VMDK descriptor with its extents", files[:2]...)
	upload("it is missing", files[0], files[2])
	upload("main/web is there", files...)
	var got strings.Builder
	require.NoError(t, c.Download(t.Context(), "main/web", &got, nil))
	require.Equal(t, first+second, got.String())
}
