package capture

import (
	"bytes"
	"context"
	"io"
	"net/netip"
	"os/exec"
	"runtime"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/network/ether"
	"ringo/network/nettest"
	"ringo/testkit/tier"
)

func udp(from, to string, payload int) []byte {
	a, b := netip.MustParseAddrPort(from), netip.MustParseAddrPort(to)
	header := []byte{2, 0, 0, 0, 0, 2, 2, 0, 0, 0, 0, 1, 0x08, 0x00}
	if a.Addr().Is6() {
		header[12], header[13] = 0x86, 0xDD
	}
	datagram := nettest.Datagram(a.Addr(), b.Addr(), a.Port(), b.Port(), make([]byte, payload))
	return append(header, nettest.IP(a.Addr(), b.Addr(), 0, nettest.UDP, nil, datagram)...)
}

// see gives a capture a frame in two pieces.
func see(c *Capture, frame []byte) {
	c.See([]ether.Frame{{Pieces: [][]byte{frame[:len(frame)/2], frame[len(frame)/2:]}, Len: len(frame)}})
}

var unlimited = Config{SnapLength: MaxSnapLength, Bytes: 1 << 30, Duration: time.Hour}

func TestFilters(t *testing.T) {
	frames := [][]byte{
		udp("10.0.0.1:5000", "10.0.1.2:53", 4),
		nettest.Tag(udp("10.0.1.2:53", "10.0.0.1:5000", 4), 7),
		udp("[fd00::1]:123", "[fd00::2]:123", 4),
		{1, 2, 3},
	}
	for text, want := range map[string]string{
		"udp":                              "xxx-",
		"tcp or arp or icmp":               "----",
		"not ip6":                          "xx-x",
		"host 10.0.0.1":                    "xx--",
		"src 10.0.0.1":                     "x---",
		"dst net 10.0.1.0/24":              "x---",
		"host fd00::2":                     "--x-",
		"udp dst port 53":                  "x---",
		"tcp port 53":                      "----",
		"portrange 100-200":                "--x-",
		"vlan":                             "-x--",
		"vlan 8":                           "----",
		"proto 17 && !vlan 7":              "x-x-",
		"ether src 02:00:00:00:00:01":      "xxx-",
		"ether dst host 02:00:00:00:00:01": "----",
		"ip6 or port 53 and vlan":          "-x--",
		"ip6 or (port 53 and vlan)":        "-xx-",
	} {
		f, err := ParseFilter(text)
		require.NoError(t, err, text)
		got := []byte("----")
		for i, frame := range frames {
			if f(new(parser).parse([][]byte{frame})) {
				got[i] = 'x'
			}
		}
		require.Equal(t, want, string(got), text)
	}
}

func TestABadFilterNamesItsWord(t *testing.T) {
	for text, want := range map[string]string{
		"prot 5":                  `found "prot"`,
		"port http":               `found "http", expected a number`,
		"port 65536":              `found "65536"`,
		"host web":                `found "web", expected an IP address`,
		"ether host 1:2":          "a MAC address",
		"(tcp":                    "ends too early, expected )",
		"tcp udp":                 `found "udp", expected "and" or "or"`,
		"tcp and":                 "ends too early",
		strings.Repeat("(", 1000): "at most 200",
	} {
		_, err := ParseFilter(text)
		require.ErrorContains(t, err, want)
	}
}

func TestEachLimitEndsACapture(t *testing.T) {
	frame := udp("10.0.0.1:1", "10.0.0.2:2", 58)
	const record = recordHeaderSize + 100
	for _, c := range []struct {
		limit func(*Config)
		want  Result
	}{
		{func(c *Config) { c.Count = 2 }, Result{Packets: 2, End: EndCount}},
		{func(c *Config) { c.Bytes = fileHeaderSize + 4*record - 1 }, Result{Packets: 3, End: EndSize}},
		{func(c *Config) { c.Duration = time.Second }, Result{Packets: 5, End: EndTime}},
	} {
		synctest.Test(t, func(t *testing.T) {
			config := unlimited
			c.limit(&config)
			x := New(config)
			for range 5 {
				see(x, frame)
			}
			var file bytes.Buffer
			got, err := x.Run(t.Context(), &file, time.Minute)
			require.NoError(t, err)
			require.Equal(t, c.want, got)
			require.EqualValues(t, fileHeaderSize+got.Packets*record, file.Len())
		})
	}
}

func TestASlowReaderLosesFramesAndIsToldSo(t *testing.T) {
	x, frame := New(unlimited), udp("10.0.0.1:1", "10.0.0.2:2", 1400)
	for range 1000 {
		see(x, frame)
	}
	x.Unplugged()
	got, err := x.Run(t.Context(), io.Discard, time.Minute)
	require.NoError(t, err)
	require.Positive(t, got.Lost)
	require.Equal(t, Result{Packets: 1000 - got.Lost, Lost: got.Lost, End: EndUnplugged}, got)
}

func TestACaptureLeavesOutItsOwnDownload(t *testing.T) {
	config := unlimited
	config.Except = netip.MustParseAddrPort("10.0.0.9:40000")
	x := New(config)
	for _, ends := range [][2]string{{"10.0.0.1:443", "10.0.0.9:40000"}, {"10.0.0.9:40000", "10.0.0.1:443"}, {"10.0.0.9:40001", "10.0.0.1:443"}} {
		frame := udp(ends[0], ends[1], 12)
		frame[14+9] = nettest.TCP
		see(x, frame)
	}
	require.EqualValues(t, 1, x.result.Packets)
}

func TestTsharkReadsTheFile(t *testing.T) {
	tier.Long(t)
	if _, err := exec.LookPath("tshark"); err != nil {
		tier.Missing(t, "tshark; scripts/install.sh tshark installs it")
	}
	config := unlimited
	config.SnapLength = 80
	x := New(config)
	see(x, nettest.Tag(udp("10.0.0.1:5000", "10.0.1.2:6000", 4), 7))
	see(x, udp("[fd00::1]:7000", "[fd00::2]:8000", 1000))
	x.Unplugged()
	var file bytes.Buffer
	_, err := x.Run(t.Context(), &file, time.Minute)
	require.NoError(t, err)

	args := []string{"-n", "-r", "-", "-T", "fields", "-E", "separator=,"}
	for _, field := range []string{"frame.len", "frame.cap_len", "vlan.id", "udp.dstport"} {
		args = slices.Concat(args, []string{"-e", field})
	}
	tshark := exec.CommandContext(t.Context(), "tshark", args...)
	tshark.Stdin = &file
	out, err := tshark.Output()
	require.NoError(t, err)
	require.Equal(t, "50,50,7,6000\n1062,80,,8000\n", string(out))
}

// counter counts what is written to it.
type counter struct{ bytes uint64 }

func (c *counter) Write(p []byte) (int, error) {
	c.bytes += uint64(len(p))
	return len(p), nil
}

func TestALargeCaptureTakesNoMoreMemory(t *testing.T) {
	tier.Long(t)
	config := unlimited
	config.Bytes = 5 << 30
	x, frame := New(config), udp("10.0.0.1:1", "10.0.0.2:2", 60_000)
	batch := []ether.Frame{{Pieces: [][]byte{frame}, Len: len(frame)}}
	ctx, stop := context.WithCancel(t.Context())
	var senders sync.WaitGroup
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	for range 4 {
		senders.Go(func() {
			for ; ctx.Err() == nil; runtime.Gosched() {
				x.See(batch)
			}
		})
	}
	var file counter
	got, err := x.Run(t.Context(), &file, time.Minute)
	stop()
	senders.Wait()
	runtime.GC()
	runtime.ReadMemStats(&after)
	require.NoError(t, err)
	require.Equal(t, EndSize, got.End)
	require.Equal(t, fileHeaderSize+got.Packets*uint64(recordHeaderSize+len(frame)), file.bytes)
	require.InDelta(t, config.Bytes, file.bytes, float64(recordHeaderSize+len(frame)))
	require.Less(t, after.HeapSys, before.HeapSys+8*Memory)
}
