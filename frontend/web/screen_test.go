package web_test

import (
	"bytes"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/api/client"
	"ringo/api/v1"
	"ringo/frontend/server"
	"ringo/frontend/server/servertest"
	"ringo/frontend/web"
	"ringo/node"
	"ringo/testkit/browser"
	"ringo/testkit/tier"
)

func withPage(t *testing.T) func(*server.Config) {
	page, err := web.Handler()
	require.NoError(t, err)
	return func(c *server.Config) { c.Page = page }
}

// showsPixel waits until noVNC's canvas has a colour at a position.
func showsPixel(p *browser.Page, x, y int, rgb uint32) {
	p.Wait(fmt.Sprintf(`document.querySelector(".display canvas")?.getContext("2d").getImageData(%d, %d, 1, 1).data.join() === "%d,%d,%d,255"`,
		x, y, rgb>>16, rgb>>8&255, rgb&255))
}

func getsKeys(t *testing.T, d servertest.Desktop, want ...byte) {
	t.Helper()
	var got []byte
	require.Eventually(t, func() bool {
		got = append(got, d.ScanCodes()...)
		return len(got) >= len(want)
	}, time.Minute, 10*time.Millisecond)
	require.Equal(t, want, got)
}

func TestScreen(t *testing.T) {
	t.Parallel()
	i := servertest.Install(t)
	a, b := i.AddMember("node1", withPage(t)), i.AddMember("node2", withPage(t))
	require.NoError(t, a.As("ann").Cluster().Create(t.Context(), "office"))
	require.NoError(t, b.As("ann").Cluster().Join(t.Context(), a.Address))
	d := a.AddDesktop("desk")
	// Each tile of 64x32 needs another subencoding of ZRLE.
	colour := func(x, y int) uint32 {
		n := y*64 + x%64
		return uint32([]int{n % 2, n % 4, n % 16, n / 3 % 100, n / 300, n, 0}[(x/64+y/32)%7]*0x3579B+0x204060) & 0xFFFFFF
	}
	sum := uint32(0)
	for n := range 320 * 200 {
		rgb := colour(n%320, n/320)
		d.VGA().Fill(n%320, n/320, 1, 1, rgb)
		sum = sum*31 + rgb
	}
	p := logIn(t, a)
	p.Click("desk")
	p.Click("Screen")
	p.See("Keys and pointer go to the guest.")
	showsPixel(p, 319, 199, colour(319, 199))
	require.Equal(t, float64(sum), p.Eval(`{
		const data = document.querySelector(".display canvas").getContext("2d").getImageData(0, 0, 320, 200).data
		let sum = 0
		for (let i = 0; i < data.length; i += 4) sum = (sum * 31 + (data[i] << 16 | data[i + 1] << 8 | data[i + 2])) >>> 0
		sum
	}`))
	p.Wait(`document.querySelector(".display canvas").clientWidth > 320`)
	p.Picture("screen")
	p.Click("Actual size")
	p.Wait(`document.querySelector(".display canvas").clientWidth === 320`)

	p.Key("Enter")
	getsKeys(t, d, 0x1C, 0x9C)
	p.Click("Ctrl-Alt-Del")
	getsKeys(t, d, 0x1D, 0x38, 0xE0, 0x53, 0xE0, 0xD3, 0xB8, 0x9D)
	p.Choose("Keys to send", "Ctrl-Alt-F2")
	p.Click("Send")
	getsKeys(t, d, 0x1D, 0x38, 0x3C, 0xBC, 0xB8, 0x9D)
	p.Eval(`void document.activeElement.dispatchEvent(new KeyboardEvent("keydown", {key: "Escape", code: "Escape", shiftKey: true, bubbles: true}))`)
	p.Wait(`document.activeElement.textContent === "Fit to window"`)
	p.Click("Full screen")
	p.Wait(`document.fullscreenElement`)
	p.Click("Paste")
	p.Fill("Text", "ä")
	p.Click("Type it")
	p.See(`The layout English (US) has no key for "ä".`)
	p.Fill("Text", "aB")
	p.Click("Type it")
	getsKeys(t, d, 0x1E, 0x9E, 0x2A, 0x30, 0xB0, 0xAA)
	p.Click("Paste")
	p.Fill("Text", "zä@^")
	p.Choose("Keyboard layout of the guest", "German")
	p.Click("Type it")
	getsKeys(t, d, 0x15, 0x95, 0x28, 0xA8, 0xE0, 0x38, 0x10, 0x90, 0xE0, 0xB8, 0x29, 0xA9, 0x39, 0xB9)

	move, err := a.As("ann").VMs().Migrate(t.Context(), "desk", client.Any, v1.Move{To: "node2"})
	require.NoError(t, err)
	require.NoError(t, a.As("ann").Wait(t.Context(), move.ID, nil))
	d = b.Desktop("desk")
	d.VGA().SetVBEMode(640, 480, 32)
	d.VGA().Fill(600, 400, 1, 1, 0x123456)
	showsPixel(p, 600, 400, 0x123456)
	require.Equal(t, true, p.Eval(`!!document.fullscreenElement`))
	p.Click("Full screen")
	p.Wait(`document.title === "desk - node2"`)
	showsPixel(p, 600, 400, 0x123456)
	require.NoError(t, d.Stop())
	p.See("The VM is stopped.")
	showsPixel(p, 600, 400, 0)
}

// TestInstallForm makes a VM with an ISO from the PC and a new volume, and edits it.
func TestInstallForm(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	i := servertest.Install(t)
	i.Customize = func(h *node.Host) {
		h.HV.Firmware = func(string) (io.Reader, error) { return bytes.NewReader(nil), nil }
	}
	s := i.Add("office", withPage(t))
	vms := s.As("ann").VMs()
	iso := filepath.Join(t.TempDir(), "setup.iso")
	require.NoError(t, os.WriteFile(iso, bytes.Repeat([]byte{1}, 8192), 0o600))
	p := logIn(t, s)
	newVM(p, "win")
	p.Choose("Operating system", "Windows")
	p.Click("Secure Boot")
	p.Upload("input[type=file]", iso)
	require.Equal(t, "4,64", p.Eval(`[...document.querySelectorAll(".bytes input")].map(e => e.value).join()`))
	p.Picture("new-windows")
	p.Fill("Memory", "0.03125")
	p.Fill("Disk size", "0.001")
	p.Click("Start now")
	p.Click("Create")
	p.See("The VM is stopped.")
	v, err := vms.Get(t.Context(), "win")
	require.NoError(t, err)
	d := v.Definition
	require.Equal(t, []any{"windows", "uefi", true, 2, "", "main/win-disk0", "nvme", []v1.DefinedCDROM{{Volume: "main/setup.iso"}}},
		[]any{d.OS, d.Firmware, d.SecureBoot, d.VCPUs, d.Kernel, d.Disks[0].Volume, d.Disks[0].Bus, d.CDROMs})

	d.BootOrder = []string{"cdrom0", "disk"}
	d.ClockOffset = "2h0m0s"
	d.HyperV = new(false)
	d.CDROMs = append(d.CDROMs, v1.DefinedCDROM{})
	d.Disks[0].Bus, d.NICs[0].Model = "sata", "virtio"
	require.NoError(t, s.As("ann").Do(t.Context(), http.MethodPut, "/v1/vms/win", client.Any, d, nil))
	edit := func(name, part string, change func()) v1.Definition {
		p.Eval(`location.hash = "#/vms/` + name + `/hardware"`)
		p.Wait(`document.querySelector("h1").textContent === "` + name + `"`)
		p.Click("Edit " + part)
		change()
		p.Click("Save")
		p.Wait(noDialog)
		v, err := vms.Get(t.Context(), name)
		require.NoError(t, err)
		return v.Definition
	}
	d.VCPUs = 1
	require.Equal(t, d, edit("win", "processors", func() { p.Fill("vCPUs", "1") }), "all else stays")
	d = edit("other", "boot", func() { p.Choose("Firmware", "BIOS") })
	require.Equal(t, []string{"ringo-3", "bios", ""}, []string{d.Machine, d.Firmware, d.Kernel})
	d = edit("other", "processors", func() { p.Click("Nested virtualization") })
	require.Equal(t, []any{"ringo-4", true}, []any{d.Machine, d.Nested})

	// The page is ahead of the VM's event.
	p.Eval(`location.hash = "#/vms/late"`)
	p.See("There is no VM of this name.")
	_, err = vms.Create(t.Context(), v1.Definition{Name: "late", Memory: d.Memory, Machine: d.Machine, Firmware: d.Firmware})
	require.NoError(t, err)
	p.See("High availability")
	require.Empty(t, p.Errors())
}
