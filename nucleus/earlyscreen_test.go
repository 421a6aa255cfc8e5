package nucleus

import (
	"encoding/binary"
	"testing"
	"unsafe"

	"github.com/stretchr/testify/require"
)

// describe is what a boot loader says of a framebuffer.
func describe(kind, depth uint8, width, height, line uint16, base uint64) {
	info := &bootInfo.screen
	info[siKind], info[siDepth], info[siFeatures] = kind, depth, siLongBase
	binary.LittleEndian.PutUint16(info[siWidth:], width)
	binary.LittleEndian.PutUint16(info[siHeight:], height)
	binary.LittleEndian.PutUint16(info[siLine:], line)
	binary.LittleEndian.PutUint32(info[siBase:], uint32(base))
	binary.LittleEndian.PutUint32(info[siBaseHigh:], uint32(base>>32))
}

func TestFindScreen(t *testing.T) {
	resetBoot()
	t.Cleanup(func() { bootInfo.screen = ScreenInfo{} })
	describe(siEFI, 32, 1920, 2160, 7680, 1<<30)
	s := findScreen(false)
	require.Equal(t, ReportScreen{Pixels: unsafe.Pointer(physPtr(1 << 30)), Line: 7680, Scale: 2, Columns: 120, Rows: 67}, s)
	describe(siVESA, 32, 800, 600, 3200, 1<<32)
	require.Zero(t, findScreen(false).Rows, "it is out of reach")
	describe(siVESA, 16, 800, 600, 1600, 1<<30)
	require.Zero(t, findScreen(false).Rows, "other pixels")
	describe(siVESA, 32, 800, 600, 1600, 1<<30)
	require.Zero(t, findScreen(false).Rows, "lines that overlap")

	bootInfo.screen = ScreenInfo{}
	s = findScreen(false)
	require.Equal(t, unsafe.Pointer(physPtr(vgaCells)), s.Cells)
	require.EqualValues(t, 25, s.Rows)
}

// TestStartOnScreen: the newest lines of a start are there, and then why it has ended.
func TestStartOnScreen(t *testing.T) {
	cells := make([]uint16, 20)
	old, was := early, options.report
	t.Cleanup(func() {
		early = old
		options.report = was
		last.column = 0
		last.row = 0
	})
	early, options.report = ReportScreen{Cells: unsafe.Pointer(&cells[0]), Columns: 10, Rows: 2}, true
	last.column, last.row, last.n = 0, 0, 0
	for _, ch := range []byte("one\ntwo\nthree\n") {
		startByte(ch)
	}
	text := ""
	for _, c := range cells {
		text += string(rune(c & 0xff))
	}
	require.Equal(t, "three     two       ", text)
}
