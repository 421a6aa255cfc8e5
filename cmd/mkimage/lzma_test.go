package main

import (
	"bytes"
	"encoding/binary"
	"errors"
	"hash/crc32"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/boot/entry"
	"ringo/storage/medium"
	"ringo/testkit/tier"
	. "ringo/x86/asm"
)

// releaseLimit leaves later releases room in the 16 MiB slots of the first installations.
const releaseLimit = 15<<20 + 512<<10

func needXZ(t testing.TB) {
	if _, err := exec.LookPath("xz"); err != nil {
		tier.Missing(t, "xz is not installed (Debian package xz-utils)")
	}
}

// unpackNatively runs the image's unpacker as a Linux process, in which nothing is mapped
// around the image's memory. It returns nil for a payload that the unpacker finds damaged.
func unpackNatively(t testing.TB, p entry.Payload) (data []byte, cpu time.Duration) {
	if runtime.GOOS != "linux" || runtime.GOARCH != "amd64" {
		t.Skip("the unpacker runs natively only on linux/amd64")
	}
	const memory, sysWrite, sysExit = 0x1000_0000, 1, 60
	unpacker, err := entry.LZMAUnpacker(p)
	require.NoError(t, err)
	a := New(Bits64, imageVirt)
	a.Mov(EDI, Imm(memory))
	a.Call("unpacker")
	a.Mov(EBX, EAX)
	a.Mov(EDI, Imm(1))
	a.Mov(ESI, Imm(memory))
	a.Mov(EDX, Imm(len(p.Data)))
	a.Mov(EAX, Imm(sysWrite))
	a.Syscall()
	a.Mov(EDI, EBX)
	a.Mov(EAX, Imm(sysExit))
	a.Syscall()
	a.Align(64, 0)
	a.Label("unpacker")
	a.Raw(unpacker...)
	code, err := a.Bytes()
	require.NoError(t, err)

	program := filepath.Join(t.TempDir(), "unpack")
	require.NoError(t, os.WriteFile(program, makeELF(t, imageVirt,
		load{virt: imageVirt, data: code, flags: rx},
		load{virt: memory, data: p.Packed, memsz: p.Size, flags: rw}), 0o755))
	cmd := exec.CommandContext(t.Context(), program)
	data, err = cmd.Output()
	if exit, ok := errors.AsType[*exec.ExitError](err); ok && exit.ExitCode() == 1 {
		return nil, 0
	}
	require.NoError(t, err)
	return data, cmd.ProcessState.UserTime()
}

// packed is a payload whose data is all code, with bss of some size.
func packed(t *testing.T, data []byte, bss int) entry.Payload {
	needXZ(t)
	p := entry.Payload{
		Data: data, Size: uint64(len(data) + bss),
		Segments: []entry.Segment{{Size: uint64(len(data)), Flags: entry.SegmentX}},
	}
	require.NoError(t, packLZMA(&p))
	return p
}

func machineCode(t *testing.T, size int) []byte {
	self, err := os.Executable()
	require.NoError(t, err)
	program, err := os.ReadFile(self)
	require.NoError(t, err)
	return program[:size]
}

func noise(size int) []byte {
	b := make([]byte, size)
	rand.NewChaCha8([32]byte{}).Read(b)
	return b
}

func TestLZMA(t *testing.T) {
	// Calls and operands at the limits of the filter, within each other, and one that the end cuts off.
	calls := []byte("\x8d\x05\xe8\x00\x00\x00\x8b\x8d\x3d\x83\x05\x00\x00\x83\xe8\x01\x00\x00\x00\x8d\x45\x01\x00\x00\x00" +
		"\xe8\xff\xff\xff\x03\xe8\x00\x00\x00\x04\xe8\x00\x00\x00\xfc\xe8\xff\xff\xff\xfb\xe8\xe8\xe8\x00\x00\x00\xe8\x01\x00\x00")
	for name, data := range map[string][]byte{
		"one byte":     {7},
		"zeros":        make([]byte, 100_000),
		"calls":        bytes.Repeat(calls, 3),
		"repetitive":   repetitive(300_000),
		"machine code": machineCode(t, 300_000),
	} {
		got, _ := unpackNatively(t, packed(t, data, 64<<10))
		require.True(t, bytes.Equal(data, got), name)
	}
}

// TestLZMAMargin: the least bss that entry accepts suffices when incompressible data comes last.
// With too little the unpacker stops before it overwrites its input.
func TestLZMAMargin(t *testing.T) {
	p := packed(t, slices.Concat(make([]byte, 100_000), noise(1<<20)), 0)
	for !p.Packs(len(p.Packed)) {
		p.Size += pageSize
	}
	got, _ := unpackNatively(t, p)
	require.True(t, bytes.Equal(p.Data, got))
	p.Size -= 7 * pageSize
	got, _ = unpackNatively(t, p)
	require.Nil(t, got)
}

// TestLZMADamage: the CRC finds any changed bit. Behind a CRC that matches, the decoder alone
// must stay within the image, or the process dies.
func TestLZMADamage(t *testing.T) {
	whole := packed(t, machineCode(t, 50_000), 64<<10)
	r := rand.New(rand.NewPCG(3, 4))
	for i := range tier.Pick(20, 200, 2000) {
		p := whole
		p.Packed = bytes.Clone(whole.Packed)
		p.Packed[r.IntN(len(p.Packed))] ^= 1 << r.IntN(8)
		got, _ := unpackNatively(t, p)
		require.Nil(t, got)

		stream := p.Packed[:len(p.Packed)-crc32.Size]
		at := r.IntN(1 + r.IntN(len(stream)))
		switch i % 4 {
		case 1:
			clear(stream[at:])
		case 2:
			copy(stream[at:], bytes.Repeat([]byte{0xff}, len(stream)))
		case 3:
			stream = stream[:at+1]
		}
		p.SetLZMA(stream)
		unpackNatively(t, p)
	}
}

// TestUpdateFindsDamage: a node refuses such an image before it writes it to a slot.
func TestUpdateFindsDamage(t *testing.T) {
	image := testImage(t)
	require.NoError(t, medium.Check(image))
	require.NoError(t, medium.Check(slices.Concat(image, []byte("a signature"))))
	require.ErrorIs(t, medium.Check(image[:len(image)-1]), medium.ErrDamaged)
	for _, at := range []int{payloadOffset(image) + 9, 0x24b, 0x24f} {
		changed := bytes.Clone(image)
		changed[at] ^= 0x80
		require.ErrorIs(t, medium.Check(changed), medium.ErrDamaged, "byte %#x", at)
	}
}

// payloadOffset is where the header says that the payload is in the file.
func payloadOffset(image []byte) int {
	return 512*(int(image[0x1f1])+1) + int(binary.LittleEndian.Uint32(image[0x248:]))
}

// release returns build/ringo-release, and its payload beside the data of build/ringo.elf.
func release(t testing.TB) ([]byte, entry.Payload) {
	image, err := os.ReadFile("../../build/ringo-release")
	if err != nil {
		tier.Missing(t, "there is no release image; make release builds it")
	}
	check := exec.Command("sha256sum", "--check", "--status", "build/ringo-release.sha256")
	check.Dir = "../.."
	if check.Run() != nil {
		tier.Missing(t, "the release image is out of date; make release builds it")
	}
	f, err := os.Open("../../build/ringo.elf")
	require.NoError(t, err)
	defer f.Close()
	p, err := readPayload(f)
	require.NoError(t, err)
	p.Format, p.Packed = entry.LZMA, image[payloadOffset(image):][:binary.LittleEndian.Uint32(image[0x24c:])]
	return image, p
}

func TestRelease(t *testing.T) {
	image, p := release(t)
	require.LessOrEqual(t, len(image), releaseLimit, "size of the release image")
	got, _ := unpackNatively(t, p)
	require.True(t, bytes.Equal(p.Data, got))
}

// BenchmarkUnpackRelease measures the processor's time in user mode.
func BenchmarkUnpackRelease(b *testing.B) {
	image, p := release(b)
	var total time.Duration
	for b.Loop() {
		_, cpu := unpackNatively(b, p)
		total += cpu
	}
	b.ReportMetric(total.Seconds()/float64(b.N), "cpu-s/op")
	b.ReportMetric(float64(len(image))/(1<<20), "MiB")
}
