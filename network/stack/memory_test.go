package stack

import (
	"io"
	"math"
	"net"
	"os"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"gvisor.dev/gvisor/pkg/tcpip/transport/tcp"

	"ringo/memory/budget"
)

// charged gives a way to connect to a server whose clients have a budget, and the server's account.
func charged(t *testing.T, limit uint64) (connect func() (dialed, accepted net.Conn), server *budget.Account) {
	connect, _ = serverAndClient(t, func(c *core) {
		server = budget.Fixed(math.MaxUint64) // the server is made last
		c.accounts = newAccounts(server, limit)
	})
	return connect, server
}

// download has one end read so much that netstack wants larger buffers.
func download(t *testing.T, client, server net.Conn) {
	const size = 1 << 20
	done := make(chan error)
	go func() {
		_, err := io.CopyN(io.Discard, client, size)
		done <- err
	}()
	record := make([]byte, 16<<10)
	for range size / len(record) {
		_, err := server.Write(record)
		require.NoError(t, err)
	}
	require.NoError(t, <-done)
}

// stall writes to a client that does not read, until the buffers are full.
func stall(t *testing.T, server net.Conn) (written int) {
	for {
		require.NoError(t, server.SetWriteDeadline(time.Now().Add(50*time.Millisecond)))
		n, err := server.Write(make([]byte, 16<<10))
		written += n
		if os.IsTimeout(err) && written >= sendBuffer {
			return written
		}
		require.True(t, err == nil || os.IsTimeout(err), "%v", err)
	}
}

// TestClientsShareABudget: clients that read fast and then stop hold no more of the server's
// memory than their budget, and all of it comes back.
func TestClientsShareABudget(t *testing.T) {
	t.Parallel()
	const clients, limit = 6, 256 << 10
	connect, account := charged(t, limit)
	var all []net.Conn
	written, room := 0, int64(0)
	for range clients {
		client, server := connect()
		client.(*conn).endpoint.SocketOptions().SetReceiveBufferSize(receiveBuffer, true)
		download(t, client, server)
		download(t, server, client)
		written += stall(t, server)
		room += server.(*conn).endpoint.SocketOptions().GetReceiveBufferSize()
		all = append(all, client, server)
	}
	require.Greater(t, account.Used(), uint64(clients*connBytes), "some buffer has grown")
	require.LessOrEqual(t, account.Used(), uint64(clients*connBytes+limit))
	require.LessOrEqual(t, written-clients*receiveBuffer+int(room), int(account.Used()))
	for _, c := range all {
		require.NoError(t, c.Close())
	}
	require.Eventually(t, func() bool { return account.Used() == 0 }, time.Minute, 10*time.Millisecond)
}

// TestOrphansShareTheBudget: a closed connection goes on sending while the budget has room for it,
// and is reset otherwise.
func TestOrphansShareTheBudget(t *testing.T) {
	t.Parallel()
	connect, account := charged(t, connBytes)
	orphan := func() (client net.Conn, server *conn) {
		client, accepted := connect()
		server = accepted.(*conn)
		server.endpoint.SocketOptions().SetSendBufferSize(sendBuffer, true)
		_, err := server.Write(make([]byte, sendBuffer))
		require.NoError(t, err)
		require.NoError(t, server.Close())
		return client, server
	}
	first, kept := orphan()
	require.Eventually(t, func() bool { return kept.charge.clients.Used() == connBytes }, time.Minute, 10*time.Millisecond)
	_, second := orphan()
	require.Eventually(t, func() bool { return account.Used() == connBytes }, time.Minute, 10*time.Millisecond)
	require.Contains(t, []tcp.EndpointState{tcp.StateError, tcp.StateClose}, tcp.EndpointState(second.endpoint.State()))
	data, err := io.ReadAll(first)
	require.NoError(t, err)
	require.Len(t, data, sendBuffer)
	require.Eventually(t, func() bool { return account.Used() == 0 }, time.Minute, 10*time.Millisecond)
}
