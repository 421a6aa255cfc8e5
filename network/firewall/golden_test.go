package firewall

import (
	"crypto/sha256"
	_ "embed"
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// Release 0.4 (6a4c0055) wrote these records, which never change. A live migration and a checkpoint of fault tolerance
// carry such records after one byte with the NIC's index. A test of that release passed the packets of the flows below
// through a filter that lets in only TCP port 22, and called Export 10 to 12 seconds later.
//
//go:embed testdata/connections-6a4c0055.bin
var goldenConnections []byte

const (
	goldenSum  = "ede5839dd2fa5160f2b8a010a80dc5cac6582b84e9ec6773c4dd37f575bb09d9"
	goldenPing = 77 // the identifier of an echo request without a reply
	goldenVLAN = 7
)

var (
	goldenSSH        = flowOf("10.0.0.2:22", "10.1.0.7:40000")    // established; the only one that the peer has opened
	goldenIPv6       = flowOf("[fd00::2]:40001", "[fd01::7]:443") // established
	goldenTagged     = flowOf("10.0.0.2:40002", "10.1.0.7:443")   // established, in goldenVLAN
	goldenHalfClosed = flowOf("10.0.0.2:40003", "10.1.0.7:80")    // the guest has sent FIN
	goldenOpening    = flowOf("10.0.0.2:40004", "10.1.0.7:80")    // the guest has sent SYN
	goldenStream     = flowOf("10.0.0.2:40005", "10.1.0.7:5000")  // UDP in both directions, for two seconds
	goldenQuery      = flowOf("10.0.0.2:40006", "10.1.0.7:53")    // UDP, one exchange
	goldenReset      = flowOf("10.0.0.2:40007", "10.1.0.7:80")    // the peer has sent RST, so it has no record
)

func goldenNIC(t *testing.T, inbound []Rule) *nic {
	require.Equal(t, goldenSum, fmt.Sprintf("%x", sha256.Sum256(goldenConnections)), "a golden file never changes")
	n := newNIC(t, inbound, nil)
	n.now = time.Hour // the destination has another clock
	lost, err := n.Import(goldenConnections)
	require.NoError(t, err)
	require.Zero(t, lost)
	return n
}

func TestConnectionsOfRelease6a4c0055GoOn(t *testing.T) {
	n := goldenNIC(t, allow(tcp, 22))
	require.Equal(t, goldenConnections, n.Export(), "release 0.4 must be able to take the VM back")

	// The rules allow none of these packets but the first, so each needs its record.
	n.pass(
		goldenSSH.tcp(in, fin|ack), goldenIPv6.tcp(in, ack), goldenHalfClosed.tcp(in, ack), goldenOpening.tcp(in, syn|ack),
		goldenStream.udp(in), goldenQuery.udp(in), goldenQuery.pong(in, goldenPing),
	)
	n.drop(goldenReset.tcp(in, ack), goldenQuery.pong(in, goldenPing+1), goldenTagged.tcp(in, ack))
	n.vlan = goldenVLAN
	n.pass(goldenTagged.tcp(in, ack))
}

// Each record keeps its state and its age, so it expires when it would have expired on the source.
func TestConnectionsOfRelease6a4c0055KeepTheirTimeouts(t *testing.T) {
	for name, c := range map[string]struct {
		packet sent
		left   time.Duration
	}{
		"established": {goldenIPv6.tcp(in, ack), 5*24*time.Hour - 12*time.Second},
		"half-closed": {goldenHalfClosed.tcp(in, ack), 288 * time.Second},
		"opening":     {goldenOpening.tcp(in, syn|ack), 108 * time.Second},
		"stream":      {goldenStream.udp(in), 290 * time.Second},
		"query":       {goldenQuery.udp(in), 20 * time.Second},
		"ping":        {goldenQuery.pong(in, goldenPing), 20 * time.Second},
	} {
		t.Run(name, func(t *testing.T) {
			n := goldenNIC(t, nothing)
			n.now += c.left
			n.pass(c.packet)
			n = goldenNIC(t, nothing)
			n.now += c.left + time.Second
			n.drop(c.packet)
		})
	}
}

// A record says who has opened its connection, so the destination's rules can decide on it again.
func TestConnectionsOfRelease6a4c0055MeetTheNewRules(t *testing.T) {
	n := goldenNIC(t, nothing)
	n.drop(goldenSSH.tcp(in, ack), goldenSSH.tcp(out, ack))
	n.pass(goldenIPv6.tcp(in, ack))
}
