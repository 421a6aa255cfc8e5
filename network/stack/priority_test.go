package stack_test

import (
	"io"
	"net"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/network/ether"
	"ringo/network/nettest"
	"ringo/network/stack"
	vswitch "ringo/network/switch"
)

// fullLink is a NIC whose ring has only its reserved part left, when it is told so.
type fullLink struct {
	ether.Link
	full            atomic.Bool
	refused, marked atomic.Int64
}

func (l *fullLink) Send(frames []ether.Frame) int {
	for i, f := range frames {
		if l.full.Load() && !f.Priority {
			l.refused.Add(1)
			return i
		}
		if head := f.Pieces[0]; head[12] == 8 && head[13] == 0 && head[15]>>2 == 48 {
			l.marked.Add(1)
		}
		l.Link.Send(frames[i : i+1])
	}
	return len(frames)
}

// TestHeartbeatsGoFirst: on a full link, heartbeats, the cluster log and short storage commands pass, and
// disk data does not, even if it fits into a frame.
func TestHeartbeatsGoFirst(t *testing.T) {
	here, there := newSwitch(t, 1500), newSwitch(t, 1500)
	near, far := nettest.Cable()
	link := &fullLink{Link: near}
	here.AddUplink(link)
	there.AddUplink(far)
	c := static("10.0.0.1/24")
	p, err := here.Add(vswitch.PortConfig{Name: "node", MAC: macA, Priority: true})
	require.NoError(t, err)
	c.Link, c.MAC = p, macA
	a, err := stack.New(c)
	require.NoError(t, err)
	defer a.Close()
	b := join(t, there, macB, static("10.0.0.2/24"))
	serveEcho(t, b)
	link.full.Store(true)

	for _, network := range []string{"tcp", stack.Bulk} {
		conn, err := a.Dial(t.Context(), network, "10.0.0.2:7")
		require.NoError(t, err)
		defer conn.Close()
		require.NoError(t, conn.SetDeadline(time.Now().Add(time.Minute)))
		_, err = conn.Write(make([]byte, 100))
		require.NoError(t, err)
		_, err = io.ReadFull(conn, make([]byte, 100))
		require.NoError(t, err)
		require.Zero(t, link.refused.Load())
		if network == stack.Bulk {
			_, err = conn.Write(make([]byte, 1400))
			require.NoError(t, err)
			require.Eventually(t, func() bool { return link.refused.Load() > 0 }, time.Minute, time.Millisecond)
		}
	}

	from, err := a.ListenPacket(7443)
	require.NoError(t, err)
	to, err := b.ListenPacket(7443)
	require.NoError(t, err)
	require.NoError(t, to.SetDeadline(time.Now().Add(time.Minute)))
	_, err = from.WriteTo(make([]byte, 1200), &net.UDPAddr{IP: net.IPv4(10, 0, 0, 2), Port: 7443})
	require.NoError(t, err)
	_, _, err = to.ReadFrom(make([]byte, 1200))
	require.NoError(t, err)
	require.EqualValues(t, 1, link.marked.Load())
}
