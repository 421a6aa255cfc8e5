package main

import (
	"bytes"
	"encoding/binary"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/boot/entry"
	"ringo/qemu-tests/tiny"
	"ringo/testkit/tier"
	. "ringo/x86/asm"
)

// Firmware that answers as little as it may, and says no where it may.

const (
	efiError     = -1 << 63
	application  = 0x180_0000 // where the firmware puts the file, on no page of its choice
	firstPages   = 0x300_0000 // what AllocatePages gives
	refusedExits = 2
	itself       = 7 // the application's handle
)

// descriptor is an entry of the firmware's memory map, with the 8 bytes more that
// real firmware has to keep loaders honest.
type descriptor struct {
	Kind, _           uint32
	Start, Virtual    uint64
	Pages, Attributes uint64
	_                 uint64
}

// startApplication enters the loaded file as firmware does.
func startApplication(g *tiny.Guest, image []byte) {
	g.Lea(RDX, At("system"))
	g.Mov(ECX, Imm(itself))
	g.Mov(EAX, Imm(application+int64(binary.LittleEndian.Uint32(image[0x40+0x28:]))))
	g.CallTo(RAX)
}

// firmware emits the services, loads the file and has start enter it.
func firmware(g *tiny.Guest, image []byte, pages []descriptor, start func(*tiny.Guest, []byte)) {
	g.Lea(RSI, At("image"))
	g.Mov(EDI, Imm(application))
	g.Mov(ECX, Imm(int64(len(image))))
	g.Rep()
	g.Movs(8)
	start(g, image)
	g.Print("returned\n")
	g.Exit(0)

	service := func(name string, code func()) {
		g.Label(name)
		code()
		g.Xor(EAX, EAX)
		g.Ret()
	}
	g.Label("refuse")
	g.Mov(RAX, Imm(efiError|14))
	g.Ret()
	service("efi.handle", func() {
		g.Cmp(ECX, Imm(itself))
		g.Jcc(NE, "refuse")
		g.Lea(RAX, At("loaded"))
		g.Mov(Ptr(R8, 0), RAX)
	})
	service("efi.allocate", func() { g.Mov(Ptr(R9, 0).Qword(), Imm(firstPages)) })
	service("efi.map", func() {
		g.Inc(At("key").Qword())
		g.Mov(RAX, At("key"))
		g.Mov(Ptr(R8, 0), RAX)
		g.Mov(Ptr(R9, 0).Qword(), Imm(int64(binary.Size(descriptor{}))))
		size := int64(len(pages) * binary.Size(descriptor{}))
		g.Mov(Ptr(RCX, 0).Qword(), Imm(size))
		g.Mov(R10, RSI)
		g.Mov(R11, RDI)
		g.Mov(RDI, RDX)
		g.Lea(RSI, At("pages"))
		g.Mov(ECX, Imm(size))
		g.Rep()
		g.Movs(8)
		g.Mov(RSI, R10)
		g.Mov(RDI, R11)
	})
	service("efi.exit", func() {
		g.Cmp(RDX, At("key"))
		g.Jcc(NE, "refuse")
		g.Cmp(RDX, Imm(refusedExits))
		g.Jcc(BE, "refuse")
	})

	g.Align(8, 0)
	g.Label("key")
	g.Data64(0)
	table := func(name string, size int64, fields map[int64]string) {
		g.Label(name)
		for at := int64(0); at < size; at += 8 {
			if f, ok := fields[at]; ok {
				g.DataAddr(64, f, 0)
			} else {
				g.DataAddr(64, "refuse", 0)
			}
		}
	}
	table("system", 0x78, map[int64]string{0x60: "services"})
	table("services", 0x148, map[int64]string{0x28: "efi.allocate", 0x38: "efi.map", 0x98: "efi.handle", 0xe8: "efi.exit"})
	g.Label("loaded")
	g.Data64(0, 0, 0, 0, 0, 0, 38) // no device, no path; LoadOptionsSize
	g.DataAddr(64, "options", 0)
	g.Label("options")
	for _, c := range "console=com1 hello\x00" {
		g.Data16(uint16(c))
	}
	g.Label("pages")
	b, err := binary.Append(nil, binary.LittleEndian, pages)
	if err != nil {
		panic(err) // of the test alone: all fields have fixed sizes
	}
	g.Raw(b...)
	g.Label("image")
	g.Raw(image...)
}

// TestEFIApplication: a memory map that changes while it is read, and that is longer
// than boot_params takes.
func TestEFIApplication(t *testing.T) {
	pages := []descriptor{{Kind: 3, Start: 0, Pages: 0x9f}, {Kind: 7, Start: 0x9f000, Pages: 1}, {Kind: 7, Start: 1 << 20, Pages: 0x3000}}
	for i := range uint64(200) { // holes between pieces of RAM
		pages = append(pages, descriptor{Kind: 7, Start: 1<<32 + i<<20, Pages: 16})
	}
	kinds := []uint32{0, 5, 6, 8, 9, 10, 11, 99}
	for i, k := range kinds {
		pages = append(pages, descriptor{Kind: k, Start: 1<<40 + uint64(i)<<12, Pages: 1})
	}
	got := launch(t, tiny.Long(func(g *tiny.Guest) { firmware(g, testImage(t), pages, startApplication) }))
	checkHandoff(t, got, 64, firstPages)
	require.Equal(t, "console=com1 hello\x00", string(got["cmdline"][:19]))

	params := got["params"]
	require.EqualValues(t, 128, params[0x1e8])
	more := got["more"]
	require.EqualValues(t, 1, binary.LittleEndian.Uint32(more[8:]), "SETUP_E820_EXT")
	size := binary.LittleEndian.Uint32(more[12:])
	type e820 struct {
		Start, Size uint64
		Kind        uint32
	}
	table := make([]e820, 128+size/20)
	all := append(bytes.Clone(params[0x2d0:0x2d0+128*20]), more[16:][:size]...)
	require.NoError(t, binary.Read(bytes.NewReader(all), binary.LittleEndian, table))
	want := []e820{{0, 0xa0000, 1}, {1 << 20, 0x3000000, 1}}
	for i := range uint64(200) {
		want = append(want, e820{1<<32 + i<<20, 0x10000, 1})
	}
	want = append(want, e820{1 << 40, 0x3000, 2}, e820{1<<40 + 0x3000, 0x1000, 5}, e820{1<<40 + 0x4000, 0x1000, 3},
		e820{1<<40 + 0x5000, 0x1000, 4}, e820{1<<40 + 0x6000, 0x2000, 2})
	require.Equal(t, want, table)
}

// TestEFIHandover: a loader that clears boot_params may have the initrd above 4 GiB. One that
// copies the file's first two sectors there has not meant what lies before the header.
func TestEFIHandover(t *testing.T) {
	for name, c := range map[string]struct {
		copied int // from this offset on
		high   uint64
	}{"header": {0x1f1, 3}, "sectors": {0, 0}} {
		t.Run(name, func(t *testing.T) {
			start := func(g *tiny.Guest, image []byte) {
				params := make([]byte, 0x1000)
				binary.LittleEndian.PutUint64(params[0xc0:], c.high)
				copy(params[c.copied:], image[c.copied:0x400])
				binary.LittleEndian.PutUint64(params[0x218:], 1600<<32|0x100_0000)
				setup := 512 * (int64(image[0x1f1]) + 1)
				g.Mov(EDI, Imm(application)) // such a loader leaves the setup part out
				g.Mov(ECX, Imm(setup))
				g.Xor(EAX, EAX)
				g.Rep()
				g.Stos(8)
				g.Lea(RDX, At("params"))
				g.Lea(RAX, At("words"))
				g.Mov(Ptr(RDX, 0x228), EAX)
				g.Lea(RSI, At("system"))
				g.Mov(EDI, Imm(itself))
				g.Mov(EAX, Imm(application+setup+0x200+int64(binary.LittleEndian.Uint32(image[0x264:]))))
				g.JmpTo(RAX)
				g.Label("params")
				g.Raw(params...)
				g.Label("words")
				g.String("handed over")
			}
			pages := []descriptor{{Kind: 7, Start: 1 << 20, Pages: 0x7000}}
			got := launch(t, tiny.Long(func(g *tiny.Guest) { firmware(g, testImage(t), pages, start) }))
			checkHandoff(t, got, 64, firstPages)
			require.Equal(t, "handed over\x00", string(got["cmdline"][:12]))
			params := got["params"]
			require.EqualValues(t, 1600<<32|0x100_0000, binary.LittleEndian.Uint64(params[0x218:]), "the initrd and its size")
			require.Equal(t, c.high, binary.LittleEndian.Uint64(params[0xc0:]), "their upper halves")
			require.EqualValues(t, 0x7000<<12, ramOf(params))
			require.Equal(t, "EL64", string(params[0x1c0:0x1c4]))
		})
	}
}

// ovmf returns QEMU's arguments for Debian's UEFI firmware.
func ovmf(t *testing.T) []string {
	t.Helper()
	if testing.Short() {
		t.Skip("real firmware takes seconds; -short leaves it out")
	}
	const code, variables = "/usr/share/OVMF/OVMF_CODE_4M.fd", "/usr/share/OVMF/OVMF_VARS_4M.fd"
	b, err := os.ReadFile(variables)
	if err != nil && os.Getenv("RINGO_REQUIRE_QEMU") != "1" {
		t.Skipf("there is no UEFI firmware (Debian package ovmf): %v", err)
	}
	require.NoError(t, err, "Debian package ovmf")
	own := filepath.Join(t.TempDir(), "variables")
	require.NoError(t, os.WriteFile(own, b, 0o600))
	return []string{
		"-machine", "q35", "-nodefaults", "-m", "256",
		"-drive", "if=pflash,format=raw,readonly=on,file=" + code, "-drive", "if=pflash,format=raw,file=" + own,
	}
}

// TestUEFI starts the file by real firmware, which brings the bundle or has it beside
// the file.
func TestUEFI(t *testing.T) {
	tier.Long(t)
	dir := t.TempDir()
	image := filepath.Join(dir, "EFI", "BOOT", "BOOTX64.EFI")
	beside := filepath.Join(dir, "EFI", "BOOT", entry.BundleName)
	bundle := bytes.Repeat([]byte("initrd contents!"), 100)
	require.NoError(t, os.MkdirAll(filepath.Dir(image), 0o755))
	require.NoError(t, os.WriteFile(image, testImage(t), 0o644))
	require.NoError(t, os.WriteFile(beside, bundle, 0o644))
	for name, args := range map[string][]string{
		"loader": {"-kernel", image, "-initrd", beside, "-append", "console=com1 hello", "-device", "VGA"},
		// The firmware's first screen has no framebuffer.
		"disk": {"-drive", "if=virtio,format=raw,readonly=on,file=fat:" + dir, "-device", "virtio-gpu-pci", "-device", "VGA"},
	} {
		t.Run(name, func(t *testing.T) {
			got := fields(t, machine(t, append(ovmf(t), args...)...))
			var h entry.Handoff
			require.NoError(t, binary.Read(bytes.NewReader(got["handoff"]), binary.LittleEndian, &h))
			checkHandoff(t, got, 64, h.ReservedPhys)
			params := got["params"]
			require.Equal(t, "EL64", string(params[0x1c0:0x1c4]))
			require.Equal(t, "initrd contents!", string(got["initrd"]))
			require.EqualValues(t, len(bundle), binary.LittleEndian.Uint32(params[0x21c:]))
			require.InDelta(t, 256<<20, ramOf(params), 16<<20)
			require.EqualValues(t, 0x70, params[0x0f], "the screen is an EFI framebuffer")
			require.NotZero(t, binary.LittleEndian.Uint32(params[0x18:]), "its address")
			if name == "loader" {
				require.True(t, bytes.HasPrefix(got["cmdline"], []byte("console=com1 hello")), "%q", got["cmdline"])
			}
		})
	}
}
