package cases

import (
	"encoding/binary"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	qt "ringo/qemu-tests"
	"ringo/x86/cper"
	"ringo/x86/cper/cpertest"
)

// TestFirmwareErrors plays firmware that looks after errors of the hardware first. It has kept
// the one that has reset the machine, and tells of others while Ringo runs: one in a block
// that is polled, one with an NMI, and one that is the end. The machine's memory is a file,
// so the test can write there as firmware does.
func TestFirmwareErrors(t *testing.T) {
	const ( // in the first MiB, of which Ringo uses nothing, behind what the BIOS clears
		boot, size    = 0x91000, 0x1000
		polled, byNMI = 0x92000, 0x93000
		answer        = 0x94000
	)
	dir := t.TempDir()
	memory, err := os.Create(filepath.Join(dir, "memory"))
	require.NoError(t, err)
	defer memory.Close()
	require.NoError(t, memory.Truncate(256<<20))
	write := func(at int64, b []byte) {
		_, err := memory.WriteAt(b, at)
		require.NoError(t, err)
	}
	read := func(at int64) uint32 {
		b := make([]byte, 4)
		_, err := memory.ReadAt(b, at)
		require.NoError(t, err)
		return binary.LittleEndian.Uint32(b)
	}
	// tell fills a block, and its status last. What comes before a block is its address.
	tell := func(at int64, severity cper.Severity, address uint64) {
		b := cpertest.Block(severity, cpertest.Memory(severity, "DIMM_B2", address))
		write(at+8+4, b[4:])
		write(at+8, b[:4])
	}
	table := func(signature string, parts ...any) []string {
		path := filepath.Join(dir, signature)
		require.NoError(t, os.WriteFile(path, numbers(parts...), 0o644))
		return []string{"-acpitable", "sig=" + signature + ",data=" + path}
	}
	write(boot, cpertest.Block(cper.Fatal, cpertest.Memory(cper.Fatal, "DIMM_B2", 0x12345678)))
	write(polled, numbers(uint64(polled+8)))
	write(byNMI, numbers(uint64(byNMI+8)))
	register := func(at uint64) []byte { return numbers(uint8(0), uint8(64), uint16(0), at) }
	source := func(kind uint16, at uint64, notify uint8, interval uint32) []byte {
		return numbers(kind, uint16(at>>12), uint16(0xffff), uint8(0), uint8(1), uint32(1), uint32(1), uint32(0), register(at),
			notify, uint8(28), uint16(0), interval, make([]byte, 20), uint32(size-8))
	}
	const timer, nmi = 0, 4
	args := append(table("BERT", uint32(size), uint64(boot)),
		table("HEST", uint32(2), source(10, polled, timer, 100), register(answer), ^uint64(1), uint64(1), source(9, byNMI, nmi, 0))...)
	args = append(args, "-object", "memory-backend-file,id=all,size=256M,share=on,mem-path="+memory.Name(), "-machine", "memory-backend=all")

	q, out := powerOn(t, prepared(t, qt.Case{Memory: "256M", Config: "vms: []"}), "stdio", args...)
	const at = " hardware error reported by the firmware: memory at "
	require.NotEmpty(t, out.until("before this start: fatal"+at+"0x12345678, DIMM_B2, node 0, card 1, module 2, multi-bit ECC"))
	require.NotEmpty(t, out.until("ringo> "))
	require.Zero(t, read(boot), "it is not told again")

	tell(polled, cper.Corrected, 0x5000000)
	require.NotEmpty(t, out.until("corrected"+at+"0x5000000, DIMM_B2"))
	require.Zero(t, read(polled+8))
	require.EqualValues(t, 1, read(answer))

	tell(byNMI, cper.Recoverable, 0x5001234)
	_, err = q.Ask("nmi")
	require.NoError(t, err)
	require.NotEmpty(t, out.until("multi-bit ECC; the memory at 0x5001000 is not used again"))
	require.NotContains(t, string(out.all), "NMI without a reason")

	tell(byNMI, cper.Fatal, 0x5002000)
	_, err = q.Ask("nmi")
	require.NoError(t, err)
	require.NotEmpty(t, out.until("RINGO STOPPED: fatal"+at+"0x5002000, DIMM_B2"))
}

// numbers puts numbers and bytes one after the other.
func numbers(parts ...any) (b []byte) {
	for _, p := range parts {
		b, _ = binary.Append(b, binary.LittleEndian, p)
	}
	return b
}
