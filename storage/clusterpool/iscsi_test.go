package clusterpool_test

import (
	"context"
	"fmt"
	"net"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/storage/block"
	"ringo/storage/catalog"
	"ringo/storage/clusterpool/pooltest"
	"ringo/storage/iscsi"
	"ringo/storage/iscsi/memtarget"
)

const lan = 200 * time.Microsecond

// sanBed is a bed whose SANs are reached by the real initiator. The nodes a and c and the SAN x are in
// one site, b and y in another.
type sanBed struct {
	*bed
	targets map[string]*memtarget.Target
}

func west(name string) bool { return name[0] == 'b' || name[0] == 'y' }

func portals(lun string) []string { return []string{lun[:1] + "1:3260", lun[:1] + "2:3260"} }

// overISCSI runs a test with a pool that has a copy on each LUN. quirks sets up each target.
func overISCSI(t *testing.T, roundTrip time.Duration, luns []string, quirks func(*memtarget.Target), f func(*sanBed)) {
	withTargets(t, roundTrip, luns, quirks, func(b *sanBed) {
		b.makePool(len(luns), luns...)
		f(b)
	})
}

// withTargets is overISCSI without the pool.
func withTargets(t *testing.T, roundTrip time.Duration, luns []string, quirks func(*memtarget.Target), f func(*sanBed)) {
	synctest.Test(t, func(t *testing.T) {
		b := &sanBed{targets: map[string]*memtarget.Target{}}
		t.Cleanup(func() {
			for _, target := range b.targets {
				target.Close()
			}
			time.Sleep(time.Minute)
		})
		b.bed = newBed(t, pooltest.Config{Open: b.connect})
		b.luns = pooltest.Storage{}
		hosts := []string{"a", "b", "c"}
		for _, name := range luns {
			if strings.Contains(name, ":") {
				b.luns[name] = pooltest.NewLUN(pooltest.Disk, "", lunSize)
				continue
			}
			target := &memtarget.Target{Name: "iqn.2026-01.org.example:" + name[:1], Unit: memtarget.NewUnit(16 << 20)}
			target.Unit.Serial, b.targets[name], hosts = name[:1], target, append(hosts, portals(name)...)
			quirks(target)
			for _, portal := range portals(name) {
				target.Serve(b.Network.Listen(portal))
			}
		}
		for _, node := range hosts[:3] {
			for _, host := range hosts {
				b.Network.SetRoundTrip(node, host, lan)
				if west(node) != west(host) {
					b.Network.SetRoundTrip(node, host, roundTrip)
				}
			}
			b.nodes[node] = b.Start(node, fmt.Sprint(west(node)))
		}
		// Each entry needs a vote from another site.
		b.Cluster.Log.SetFate(func(*catalog.Change) pooltest.Fate { return pooltest.Fate{Delay: roundTrip + lan} })
		f(b)
	})
}

func (b *sanBed) connect(ctx context.Context, node string, l *catalog.LUN, instance int) (block.Registry, func() error, error) {
	if l.Node != "" {
		return b.luns.Open(ctx, node, l, instance)
	}
	r, err := iscsi.OpenRegistry(ctx, iscsi.Config{
		Initiator: "iqn.2026-01.org.example:" + node, Portals: portals(l.Name), Target: b.targets[l.Name].Name, LUN: 1, Instance: instance, WithoutDigests: true,
		Dial: func(ctx context.Context, _, address string) (net.Conn, error) {
			return b.Network.Dial(ctx, node, address)
		},
	})
	if err != nil {
		return nil, nil, err
	}
	return r, r.Close, nil
}

func (b *sanBed) setPaths(lun string, cut bool, nodes ...string) {
	for _, node := range nodes {
		for _, portal := range portals(lun) {
			b.Network.SetCut(node, portal, cut)
		}
	}
}

func asTgt(t *memtarget.Target) {
	t.WithoutPreemptAbort, t.WithoutAPTPL, t.AttentionAtLogin = true, true, true
}
func asLIO(t *memtarget.Target) { t.ByInitiator = true }

var targets = map[string]func(*memtarget.Target){"tgt": asTgt, "LIO": asLIO}

// within requires that f takes at most a time, and logs how long it took.
func (b *bed) within(limit time.Duration, what string, f func()) time.Duration {
	b.Helper()
	began := time.Now()
	f()
	took := time.Since(began)
	b.Logf("FIGURE %s: %v", what, took.Round(10*time.Microsecond))
	require.LessOrEqual(b, took, limit, what)
	return took
}

func TestTimeOfLostPaths(t *testing.T) {
	for name, quirks := range targets {
		t.Run(name, func(t *testing.T) {
			overISCSI(t, lan, []string{x}, quirks, func(b *sanBed) {
				d := b.create("a", "v")
				b.put(d, 0, 1)
				b.setPaths(x, true, "a")
				b.within(6*time.Second, "all paths lost, until I/O goes on", func() { b.put(d, 0, 2) })
				require.NotEmpty(b, b.nodes["a"].Route(b.lun(x).ID).Via)
				b.setPaths(x, false, "a")
				longest := time.Duration(0)
				b.within(15*time.Second, "paths back, until I/O is direct", func() {
					for ; b.nodes["a"].Route(b.lun(x).ID).Via != ""; time.Sleep(20 * time.Millisecond) {
						began := time.Now()
						b.put(d, 0, 3)
						longest = max(longest, time.Since(began))
					}
				})
				require.Less(b, longest, 100*time.Millisecond, "the longest write meanwhile")

				// LIO refuses a node whose old key is swept, which must not make it change its route forever.
				time.Sleep(20 * time.Second)
				b.put(d, 0, 4)
				route := b.lun(x).Routes["a"]
				time.Sleep(20 * time.Second)
				b.put(d, 0, 5)
				require.Equal(b, route, b.lun(x).Routes["a"])
			})
		})
	}
}

func TestTimeOfLostCopy(t *testing.T) {
	const lease = 3 * time.Second
	loseWest := func(b *sanBed) {
		b.powerCut("b")
		b.setPaths(y, true, "a", "c")
	}
	for _, c := range []struct {
		name  string
		luns  []string
		owner string
		lose  func(*sanBed)
	}{
		{"array", mirrored, "a", func(b *sanBed) { b.setPaths(y, true, "a", "b", "c") }},
		{"node's disk", []string{"a:d", "b:d"}, "a", func(b *sanBed) { b.powerCut("b") }},
		{"other site", mirrored, "a", loseWest},
		{"VM's site", mirrored, "b", loseWest},
	} {
		for _, roundTrip := range []time.Duration{5 * time.Millisecond, 150 * time.Millisecond} {
			t.Run(fmt.Sprint(c.name, " ", roundTrip), func(t *testing.T) {
				overISCSI(t, roundTrip, c.luns, asTgt, func(b *sanBed) {
					d := b.create(c.owner, "v")
					b.put(d, 0, 1)
					require.Equal(b, 2, b.volume("v").Count(catalog.Current))
					b.within(10*time.Second, "lost, until I/O goes on", func() {
						c.lose(b)
						if c.owner == "b" {
							time.Sleep(lease + roundTrip)
							d = b.failOver("a")
						}
						b.put(d, 0, 2)
					})
				})
			})
		}
	}
}

func TestTimeOfHandOver(t *testing.T) {
	for _, luns := range [][]string{{x}, mirrored} {
		overISCSI(t, lan, luns, asTgt, func(b *sanBed) {
			d := b.create("a", "v")
			next := b.arrive("c")
			time.Sleep(time.Second)
			require.NoError(b, block.WriteAt(d, filled(1), 0))
			took := b.within(5*time.Millisecond, fmt.Sprint("freeze, takeover and a read with copies: ", len(luns)), func() {
				b.handOver(d, next, "c")
				b.expect(next, 0, 1)
			})
			b.Logf("FIGURE that is %d round trips", took/lan)
		})
	}
}

func TestHolderOfReservationLeaves(t *testing.T) {
	overISCSI(t, lan, []string{x}, asTgt, func(b *sanBed) {
		observer, free, err := b.connect(b.Context(), "c", b.lun(x), 2)
		require.NoError(b, err)
		defer free()
		holder := func() uint64 {
			f, err := observer.Fences(b.Context())
			require.NoError(b, err)
			require.NotZero(b, f.Owner, "the LUN is open to anybody")
			return f.Owner
		}
		for node, n := range b.nodes {
			if first := holder(); uint16(first>>32) == b.state().Nodes[node] {
				n.Close()
				require.Equal(b, first, holder())
				b.Cluster.Log.Reset(node)
				b.await("another holder", 5*time.Second, func() bool { return holder() != first })
				return
			}
		}
		b.Fatal("no node holds the reservation")
	})
}

func TestResetAbortsOtherNodesCommands(t *testing.T) {
	overISCSI(t, lan, []string{x}, func(t *memtarget.Target) {
		asTgt(t)
		t.Latency = 20 * time.Millisecond
	}, func(b *sanBed) {
		d := b.create("c", "v")
		b.put(d, 0, 1)
		routes, resets := b.lun(x).Routes, b.targets[x].Resets()
		b.powerCut("a")
		aborted := startWrite(d, 0, 2)
		b.Cluster.Log.Reset("a")
		require.NoError(b, <-aborted)
		time.Sleep(20 * time.Second)
		b.expect(d, 0, 2)
		require.Equal(b, routes["c"], b.lun(x).Routes["c"])
		require.LessOrEqual(b, b.targets[x].Resets(), resets+2, "each of the others may fence the node once")
		require.Greater(b, b.targets[x].Resets(), resets)
	})
}
