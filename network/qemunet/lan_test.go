package qemunet

import (
	"context"
	"encoding/binary"
	"io"
	"net"
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/network/ether"
	"ringo/network/stack"
	vswitch "ringo/network/switch"
)

// machine is one that speaks as QEMU does with these arguments.
func machine(t *testing.T, arguments []string, address string) *stack.Stack {
	_, at, _ := strings.Cut(arguments[1], "connect=")
	_, text, _ := strings.Cut(arguments[3], "mac=")
	c, err := net.Dial("tcp4", at)
	require.NoError(t, err)
	sw, err := vswitch.New(vswitch.Config{})
	require.NoError(t, err)
	out, err := sw.Add(vswitch.PortConfig{Name: "out"})
	require.NoError(t, err)
	out.Connect(&cable{conn: c})
	go func() {
		for {
			var head [4]byte
			if _, err := io.ReadFull(c, head[:]); err != nil {
				return
			}
			frame := make([]byte, binary.BigEndian.Uint32(head[:]))
			if _, err := io.ReadFull(c, frame); err != nil {
				return
			}
			out.Send([]ether.Frame{{Pieces: [][]byte{frame}, Len: len(frame)}})
		}
	}()
	parsed, err := net.ParseMAC(text)
	require.NoError(t, err)
	mac := ether.MAC(parsed)
	port, err := sw.Add(vswitch.PortConfig{Name: "card", MAC: mac})
	require.NoError(t, err)
	s, err := stack.New(stack.Config{Link: port, MAC: mac, Name: "machine", Addresses: []netip.Prefix{netip.MustParsePrefix(address + "/24")}})
	require.NoError(t, err)
	t.Cleanup(func() {
		_ = s.Close()
		_ = c.Close()
	})
	return s
}

// TestLAN has two machines talk, near and far, until one's cable is pulled out or their sites lose each other.
func TestLAN(t *testing.T) {
	l, err := New()
	require.NoError(t, err)
	defer l.Close()
	a, b := machine(t, l.Arguments(0), "10.9.0.1"), machine(t, l.Arguments(1), "10.9.0.2")
	echo, err := a.Listen(7000)
	require.NoError(t, err)
	go func() {
		for {
			c, err := echo.Accept()
			if err != nil {
				return
			}
			go func() { _, _ = io.Copy(c, c) }()
		}
	}()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	to, err := b.Dial(ctx, "tcp", "10.9.0.1:7000")
	require.NoError(t, err)
	sent := make([]byte, 100_000)
	for i := range sent {
		sent[i] = byte(i * i)
	}
	go func() { _, _ = to.Write(sent) }()
	got := make([]byte, len(sent))
	_, err = io.ReadFull(to, got)
	require.NoError(t, err)
	require.Equal(t, sent, got)

	sites := Sites{Of: [Machines]string{"east", "west"}, Delay: 10 * time.Millisecond}
	l.SetSites(sites)
	began := time.Now()
	_, err = to.Write([]byte("x"))
	require.NoError(t, err)
	_, err = to.Read(got)
	require.NoError(t, err)
	require.GreaterOrEqual(t, time.Since(began), 2*sites.Delay)

	for _, cut := range []func(bool){
		func(cut bool) { l.Pull(0, cut) },
		func(cut bool) { l.SetSites(Sites{Of: sites.Of, Cut: cut}) },
	} {
		cut(true)
		_, err = to.Write([]byte("x"))
		require.NoError(t, err)
		require.NoError(t, to.SetReadDeadline(time.Now().Add(300*time.Millisecond)))
		_, err = to.Read(got)
		require.ErrorContains(t, err, "timeout")
		cut(false)
		require.NoError(t, to.SetReadDeadline(time.Now().Add(time.Minute)))
		_, err = to.Read(got)
		require.NoError(t, err)
		require.EqualValues(t, 'x', got[0])
	}
}
