package rfb

import (
	"bytes"
	"compress/zlib"
	"io"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
)

func TestPixelFormats(t *testing.T) {
	for format, want := range map[string][2]string{ // the pixel 0xFF8000 in Raw and in ZRLE
		"20 18 00 01 00FF 00FF 00FF 10 08 00": {"0080FF00", "0080FF"},
		"20 18 00 01 00FF 00FF 00FF 00 08 10": {"FF800000", "FF8000"},
		"20 18 01 01 00FF 00FF 00FF 10 08 00": {"00FF8000", "FF8000"},
		"20 18 00 01 00FF 00FF 00FF 18 10 08": {"000080FF", "0080FF"},
		"20 20 00 01 00FF 00FF 00FF 10 08 00": {"0080FF00", "0080FF00"},
		"10 10 01 01 001F 003F 001F 0B 05 00": {"FC00", "FC00"},
		"10 0F 00 01 001F 001F 001F 0A 05 00": {"007E", "007E"},
		"08 06 00 01 0003 0003 0003 04 02 00": {"38", "38"},
		"08 08 00 00 0000 0000 0000 00 00 00": {"27", "27"},
	} {
		synctest.Test(t, func(t *testing.T) {
			d := newDesk(1, 1)
			d.drawn.Set(0, 0, 0xFF8000)
			w := connect(t, d)
			w.send("00 000000" + format + "000000" + askAll)
			if format[9:11] == "00" {
				w.expect("01 00 0000 0100")
				require.Equal(t, unhex(t, "FFFF 9248 0000"), w.read(256 * 6)[0x27*6:][:6])
			}
			w.expect("00 00 0001 0000 0000 0001 0001 00000000" + want[0])
			w.send("02 00 0003 00000007 00000010 00000000" + askAll)
			w.expect("00 00 0001 0000 0000 0001 0001 00000010")
			z, err := zlib.NewReader(bytes.NewReader(w.read(int(be.Uint32(w.read(4))))))
			require.NoError(t, err)
			tile, _ := io.ReadAll(z) // the stream has no end
			require.Equal(t, unhex(t, "01"+want[1]), tile, format)
		})
	}
}

func TestSubencodings(t *testing.T) {
	long := func(colours ...uint32) (p []uint32) {
		for _, c := range colours {
			for range 320 {
				p = append(p, c)
			}
		}
		return p
	}
	for want, pixels := range map[string][]uint32{
		"00 010000 020000 030000":                       {1, 2, 3},
		"02 010000 020000 55 40":                        {1, 2, 1, 2, 1, 2, 1, 2, 1, 2},
		"03 010000 020000 030000 18 61 80":              {1, 2, 3, 1, 2, 3, 1, 2, 3, 1},
		"80 010000 FF40 020000 FF40":                    long(1, 2),
		"82 010000 020000 80FF40 81FF40 80FF40 01 8008": append(long(1, 2, 1), 2, 1, 1, 1, 1, 1, 1, 1, 1, 1),
	} {
		require.Equal(t, unhex(t, want), appendTile(nil, pixels, min(len(pixels), 10), 3))
	}
}

func TestOnlyChangesAreSent(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := newDesk(65, 33)
		w := connect(t, d)
		time.Sleep(time.Minute)
		d.do(func() { require.Equal(t, 1, d.polls, "nothing is polled without a request") })
		w.send(askChanges)
		w.expect("00 00 0004")
		w.read(4*12 + 65*33*4)
		w.send(askChanges)
		d.do(func() { d.drawn.Set(3, 3, 0) })
		w.expectNothing()
		d.do(func() { d.drawn.Set(64, 32, 0x123456) })
		const corner = "00 00 0001 0040 0020 0001 0001 00000000 56341200"
		w.expect(corner)
		w.send("03 00 0040 0020 0001 0001")
		w.expect(corner)

		d.do(func() { d.drawn.Resize(8, 8) })
		w.send(askChanges)
		w.expect("00 00 0001 0040 0020 0001 0001 00000000 00000000") // it keeps its size
		w.send("02 00 0002 FFFFFF21 FFFFFEFE" + askChanges)
		w.expect("00 00 0002 0000 0000 0000 0000 FFFFFEFE 0000 0000 0008 0008 FFFFFF21")
		w.send(askChanges)
		w.expect("00 00 0001 0000 0000 0008 0008 00000000")
	})
}
