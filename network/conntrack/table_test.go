package conntrack

import (
	"math/rand/v2"
	"runtime"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/network/packet"
)

func TestCostIsWhatATableTakes(t *testing.T) {
	for _, c := range []Config{{Size: 50_000}, {Size: 50_000, NAT: true}} {
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		table := New(c)
		runtime.ReadMemStats(&after)
		require.InEpsilon(t, after.TotalAlloc-before.TotalAlloc, c.Cost(), 0.02)
		runtime.KeepAlive(table)
	}
}

// check recounts what the table keeps track of.
func (t *Table) check(test *testing.T) {
	var all, used int
	var parts [shares]usage
	for s, l := range t.lists {
		last, length := None, int32(0)
		for id := l.oldest; id != None; last, id = id, t.conns[id].newer {
			c := &t.conns[id]
			require.True(test, c.state == state(s) && c.older == last)
			mayBePassedOver := c.state == unanswered || c.state == opening
			require.True(test, last == None || t.conns[last].seen <= c.seen || mayBePassedOver)
			all++
			length++
			if c.state != free {
				used++
				require.True(test, t.tuples.find(t.Tuple(id)) == id && t.translated.find(t.Translated(id)) == id)
			}
			if c.state >= firstKept {
				parts[c.share].kept++
			} else if c.state >= firstPending {
				parts[c.share].pending++
			}
		}
		require.Equal(test, last, l.newest)
		require.Equal(test, length, l.length)
	}
	require.Equal(test, []any{t.Size(), t.used, t.shares}, []any{all, used, parts})
}

func TestRandomTraffic(t *testing.T) {
	r, table, now := rand.New(rand.NewPCG(1, 2)), New(Config{Size: 64, NAT: true}), time.Duration(0)
	kept, refused := map[Tuple]bool{}, 0
	for i := range 50_000 {
		now += time.Duration(r.IntN(100)) * time.Millisecond
		h := Headers{Remote: Addr{Lo: r.Uint64N(20)}, RemotePort: uint16(r.IntN(5)), Protocol: packet.ProtocolUDP, Kind: Data, Direction: Direction(r.IntN(2))}
		if r.IntN(4) > 0 {
			h.Protocol, h.Flags = packet.ProtocolTCP, []uint8{SYN, SYN | ACK, ACK, ACK, FIN | ACK, RST}[r.IntN(6)]
			h.Kind = kindByFlags[h.Flags]
		}
		id := table.Find(&h.Tuple, now)
		require.False(t, id == None && kept[h.Tuple], "an established connection is lost")
		if id != None {
			table.Update(id, &h, now)
			kept[h.Tuple] = table.conns[id].state == established
		} else if id = table.Add(&h, table.ShareOf(h.Remote), now); id != None {
			translated := h.Tuple
			translated.Local.Lo = 1
			table.SetTranslated(id, &translated)
			require.Equal(t, id, table.FindTranslated(&translated, now))
		} else {
			refused++
		}
		if i%100 == 0 {
			table.check(t)
		}
	}
	require.NotZero(t, refused)
	require.Zero(t, table.Len(now+6*24*time.Hour))
}
