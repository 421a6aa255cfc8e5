package log

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/netip"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/api/bundle"
	"ringo/network/ether"
	"ringo/network/stack"
	vswitch "ringo/network/switch"
)

// sendLog sends a log to a server of this test.
func sendLog(t *testing.T, l *Log, network, address string) {
	t.Helper()
	to := bundle.Syslog{Network: network, Address: address}
	s := &Syslog{Log: l, Name: "web", Server: func() bundle.Syslog { return to }, Dial: (&net.Dialer{}).DialContext}
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan struct{})
	go func() {
		defer close(done)
		s.Run(ctx)
	}()
	t.Cleanup(func() {
		cancel()
		<-done
	})
}

const stamp = `\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d\.\d{6}Z`

func TestSyslogByUDP(t *testing.T) {
	t.Parallel()
	server, err := net.ListenPacket("udp", "127.0.0.1:0")
	require.NoError(t, err)
	defer server.Close()
	var l Log
	l.Errorf("first\nsecond")
	l.Infof("Gerät %s", strings.Repeat("x", syslogText))
	sendLog(t, &l, "udp", server.LocalAddr().String())
	for _, want := range []string{
		`^<27>1 ` + stamp + ` web ringo - - - first$`, `^<27>1 ` + stamp + ` web ringo - - - second$`,
		"^<30>1 " + stamp + " web ringo - - - \ufeffGerät x+$", `^<30>1 ` + stamp + ` web ringo - - - x+$`,
	} {
		b := make([]byte, 2048)
		require.NoError(t, server.SetReadDeadline(time.Now().Add(time.Minute)))
		n, _, err := server.ReadFrom(b)
		require.NoError(t, err)
		require.Regexp(t, want, string(b[:n]))
	}
}

// TestSyslogByTCP: a server that is restarted gets what it has missed.
func TestSyslogByTCP(t *testing.T) {
	t.Parallel()
	server, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	defer server.Close()
	var l Log
	l.Warnf("one")
	sendLog(t, &l, "tcp", server.Addr().String())
	for _, want := range []string{"one", "two"} {
		c, err := server.Accept()
		require.NoError(t, err)
		require.NoError(t, c.SetDeadline(time.Now().Add(time.Minute)))
		in := bufio.NewReader(c)
		for {
			var size int
			_, err := fmt.Fscanf(in, "%d ", &size)
			require.NoError(t, err)
			m := make([]byte, size)
			_, err = io.ReadFull(in, m)
			require.NoError(t, err)
			if strings.HasSuffix(string(m), " web ringo - - - "+want) {
				break
			}
		}
		require.NoError(t, c.Close())
		l.Warnf("two")
	}
}

// wire is a connection to a server that is there or not, as UDP has it: that nobody is
// there is known only after something was sent.
type wire struct {
	net.Conn
	there *bool
	got   *[]string
}

func (w wire) Write(p []byte) (int, error) {
	if *w.there {
		_, text, _ := strings.Cut(string(p), " - - - ")
		*w.got = append(*w.got, text)
	}
	return len(p), nil
}

func (w wire) Read(p []byte) (int, error) {
	if !*w.there {
		return 0, errors.New("connection refused")
	}
	return w.Conn.Read(p)
}

// TestSyslogOutage: what the log keeps arrives later, what it drops is counted, and the
// log has one entry about the outage, however long it lasts.
func TestSyslogOutage(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var l Log
		there, got := false, []string(nil)
		here, _ := net.Pipe()
		s := &Syslog{Log: &l, Name: "web", Server: func() bundle.Syslog { return bundle.Syslog{Network: "udp", Address: "log:514"} }}
		s.Dial = func(context.Context, string, string) (net.Conn, error) {
			here, _ = net.Pipe()
			return wire{here, &there, &got}, nil
		}
		ctx, cancel := context.WithCancel(t.Context())
		go s.Run(ctx)
		l.Infof("early")
		time.Sleep(time.Hour)
		require.Len(t, l.Since(0), 2)
		require.Contains(t, l.Since(0)[1].Text, "does not reach the syslog server log:514")
		require.ErrorContains(t, s.Problem(), "log:514")
		there = true
		time.Sleep(2 * syslogPause)
		require.NoError(t, s.Problem())
		require.Equal(t, "early", got[0])
		require.Len(t, got, 3)
		require.Contains(t, got[2], "reaches the syslog server log:514 again")

		there, got = false, nil
		for i := range 2 * maxLogEntries {
			l.Infof("line %d", i)
		}
		time.Sleep(time.Hour)
		there = true
		time.Sleep(2 * syslogPause)
		require.Equal(t, fmt.Sprintf("line %d", 2*maxLogEntries-1), got[maxLogEntries-2])
		require.Regexp(t, `^102\d entries of the log were dropped before the syslog server log:514 had them$`, got[len(got)-1])
		cancel()
		synctest.Wait()
	})
}

// TestSyslogByTheNodesOwnStack: it tells silence from a refusal in words of its own.
func TestSyslogByTheNodesOwnStack(t *testing.T) {
	t.Parallel()
	sw, err := vswitch.New(vswitch.Config{MTU: 1500})
	require.NoError(t, err)
	join := func(last byte) *stack.Stack {
		mac := ether.MAC{0x52, 0x54, 0, 0, 0, last}
		p, err := sw.Add(vswitch.PortConfig{Name: mac.String(), MAC: mac})
		require.NoError(t, err)
		address := netip.PrefixFrom(netip.AddrFrom4([4]byte{10, 0, 0, last}), 24)
		s, err := stack.New(stack.Config{Link: p, MAC: mac, Log: t.Logf, Addresses: []netip.Prefix{address}})
		require.NoError(t, err)
		t.Cleanup(func() { require.NoError(t, s.Close()) })
		return s
	}
	own, server := join(1), join(2)
	listener, err := server.Listen(0)
	require.NoError(t, err)
	defer listener.Close()
	var l Log
	l.Infof("hello")
	port := listener.Addr().(*net.TCPAddr).Port
	s := &Syslog{Log: &l, Name: "web", Dial: own.Dial, Server: func() bundle.Syslog {
		return bundle.Syslog{Network: "tcp", Address: fmt.Sprintf("10.0.0.2:%d", port)}
	}}
	defer s.disconnect()
	require.NoError(t, s.catchUp(t.Context()))
	require.NoError(t, s.confirm())
	c, err := listener.Accept()
	require.NoError(t, err)
	require.NoError(t, c.Close())
	l.Infof("hello again")
	err = s.catchUp(t.Context()) // which may find out already
	if err == nil {
		err = s.confirm()
	}
	require.Error(t, err)
}
