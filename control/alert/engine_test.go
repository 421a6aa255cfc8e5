package alert

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/api/bundle"
	"ringo/api/v1"
	"ringo/internal/vmid"
	"ringo/node/health"
	"ringo/testkit/tier"
)

var (
	single = []string{"a"}
	three  = []string{"a", "b", "c"}

	path   = health.Warningf(health.PathLost, "lun 1", "a path is down")
	mirror = health.Criticalf(health.MirrorDegraded, "pool tank", "a copy is stale").OfCluster()
)

const tenMinutes = 10 * time.Minute

func TestRaisedAndClearedOnceAcrossRestarts(t *testing.T) {
	inBed(t, single, func(b *bed) {
		b.report("a", path)
		time.Sleep(raiseDelay - interval)
		b.report("a")
		b.expect(tenMinutes) // too short

		b.report("a", path)
		b.expect(time.Minute, "raised path-lost lun 1")
		b.report("a", health.Warningf(health.PathLost, "lun 1", "another text"))
		b.expect(tenMinutes)

		b.stop("a")
		b.report("a") // it takes a while to find the problem again
		b.start("a")
		b.expect(2 * time.Minute)
		b.report("a", path)
		b.expect(tenMinutes)

		b.report("a", health.Criticalf(health.PathLost, "lun 1", "all paths are down"))
		b.expect(time.Minute, "escalated path-lost lun 1")
		b.report("a")
		b.expect(tenMinutes, "cleared path-lost lun 1")
		list := b.nodes["a"].engine.List()
		require.Empty(b, list.Open)
		require.Len(b, list.History, 3)
		require.Equal(b, list.History[0].ID, list.History[2].ID)
	})
}

func TestFlappingProblemStaysOpen(t *testing.T) {
	inBed(t, single, func(b *bed) {
		for range 20 {
			b.report("a", path)
			time.Sleep(time.Minute)
			b.report("a")
			time.Sleep(2 * time.Minute)
		}
		b.expect(tenMinutes, "raised path-lost lun 1", "cleared path-lost lun 1", "raised path-lost lun 1", "cleared path-lost lun 1")
	})
}

func TestChangeOfLeader(t *testing.T) {
	inBed(t, three, func(b *bed) {
		b.report("a", mirror, path)
		b.report("b", mirror)
		b.report("c", mirror, path)
		b.expect(2*time.Minute, "raised mirror-degraded pool tank", "raised path-lost lun 1", "raised path-lost lun 1")
		require.Equal(b, []string{"a"}, slices.Compact(b.senders))

		b.stop("a")
		b.set(func() {
			b.leader, b.failovers = "b", []Failover{{v1.FailedOverVM{Name: "web", From: "a", To: "c"}, 1, false}, {v1.FailedOverVM{Name: "db", From: "a", To: "b"}, 2, false}}
		})
		b.expect(tenMinutes, "raised node-lost node a", "occurred vm-failover node a") // the alert of a's path stays
		b.set(func() { b.leader = "c" })
		b.expect(tenMinutes)

		b.report("a")
		b.start("a")
		b.set(func() { b.leader = "a" })
		b.expect(tenMinutes, "cleared node-lost node a", "cleared path-lost lun 1")
		b.report("b")
		b.report("c")
		b.expect(tenMinutes, "cleared mirror-degraded pool tank", "cleared path-lost lun 1")
	})
}

func TestEveryNodeListsAlertsWhileSecretsFillTheTables(t *testing.T) {
	inBed(t, three, func(b *bed) {
		secrets := b.nodes["a"].tables.Table("secret")
		for i, size := 0, 16_000; size > 0; i++ {
			if _, err := secrets.Set(b.Context(), fmt.Sprint(i), make([]byte, size)); err != nil {
				size /= 2
			}
		}
		b.report("a", mirror)
		b.expect(2*time.Minute, "raised mirror-degraded pool tank")
		require.Len(b, b.nodes["b"].engine.List().Open, 1)
	})
}

func TestAlertOfLostNodeFollowsTheFailover(t *testing.T) {
	failover := []Failover{{Name: "web", From: "c", To: "b", Epoch: 1}}
	text := func(b *bed) string {
		open := b.nodes["a"].engine.List().Open
		require.Len(b, open, 1)
		return open[0].Text
	}
	t.Run("after the alert was raised", func(t *testing.T) {
		inBed(t, three, func(b *bed) {
			b.stop("c")
			b.expect(time.Minute, "raised node-lost node c")
			require.Equal(b, "node c does not answer, and 1 of its HA VMs have not failed over", text(b))
			b.set(func() { b.failovers = failover })
			b.expect(time.Minute, "occurred vm-failover node c")
			require.Equal(b, "node c does not answer", text(b))
		})
	})
	t.Run("while the coordinator waits for the node", func(t *testing.T) {
		inBed(t, three, func(b *bed) {
			b.set(func() {
				b.nodes["c"].lingers = true
				b.onSilence = func() {
					b.nodes["c"].lingers = false
					b.failovers = failover
				}
			})
			b.stop("c")
			b.expect(time.Minute, "raised node-lost node c", "occurred vm-failover node c")
			require.Equal(b, "node c does not answer", text(b))
		})
	})
}

func TestNodeWithoutQuorumSends(t *testing.T) {
	inBed(t, three, func(b *bed) {
		b.report("c", path)
		b.expect(time.Minute, "raised path-lost lun 1")
		b.set(func() { b.nodes["c"].cut = true })
		b.report("c", path, mirror, health.Criticalf(health.Membership, "", "no lease"))
		b.expect(tenMinutes, "raised node-lost node c", "raised membership node c")
		require.Contains(b, b.senders, "c")
		b.set(func() { b.nodes["c"].cut = false })
		b.report("c")
		b.expect(tenMinutes, "cleared node-lost node c", "cleared membership node c", "cleared path-lost lun 1")
	})
}

func TestSilences(t *testing.T) {
	inBed(t, three, func(b *bed) {
		silences := b.nodes["b"].engine.Silences
		b.report("a", mirror)
		b.expect(time.Minute, "raised mirror-degraded pool tank")
		for _, n := range []v1.NewSilence{{Object: "lun *", For: 3600}, {Kind: "mirror-degraded", For: 3600}} {
			_, err := silences.Add(b.Context(), "ann", n)
			require.NoError(b, err)
		}
		b.report("a", path, health.Warningf(health.PathLost, "lun 2", "down"), health.Warningf(health.Bond, "network lan", "down"))
		b.expect(tenMinutes, "raised bond network lan", "cleared mirror-degraded pool tank")
		require.True(b, b.nodes["c"].engine.List().Open[1].Silenced)
		b.report("a", path)
		b.expect(tenMinutes, "cleared bond network lan")
		b.expect(time.Hour, "raised path-lost lun 1")
		require.Empty(b, silences.table.All())

		for _, n := range []v1.NewSilence{{}, {For: 1 << 30}, {Kind: "typo", For: 1}, {Object: "web", For: 1}, {Comment: "a\nb", For: 1}} {
			_, err := silences.Add(b.Context(), "ann", n)
			require.Error(b, err, "%+v", n)
		}
	})
}

func TestFailingReceiverIsAnAlertAndCatchesUp(t *testing.T) {
	inBed(t, three, func(b *bed) {
		b.set(func() {
			b.receivers, b.broken["chat"] = append(b.receivers, bundle.Receiver{Name: "chat", Webhook: "x"}), true
		})
		b.report("b", path)
		b.expect(tenMinutes, "raised path-lost lun 1", "raised receiver receiver chat")
		status := b.nodes["c"].engine.Receivers()[1]
		require.Equal(b, 2, status.Queued)
		require.Contains(b, status.Problem, "no answer")

		b.set(func() { b.leader = "b" })
		b.expect(tenMinutes)
		b.set(func() { b.broken["chat"] = false })
		b.expect(2*tenMinutes, "cleared receiver receiver chat")
		require.Equal(b, []string{"raised path-lost lun 1", "raised receiver receiver chat", "cleared receiver receiver chat"}, b.take("chat"))
	})
}

func TestNewReceiverGetsOpenAlertsOfItsSeverity(t *testing.T) {
	inBed(t, single, func(b *bed) {
		b.report("a", path, mirror)
		time.Sleep(time.Minute)
		b.set(func() { b.receivers = []bundle.Receiver{{Name: "pager", Webhook: "x", Severity: critical}} })
		time.Sleep(time.Minute)
		require.Equal(b, []string{"raised mirror-degraded pool tank"}, b.take("pager"))
		b.report("a")
		time.Sleep(tenMinutes)
		require.Equal(b, []string{"cleared mirror-degraded pool tank"}, b.take("pager"))
	})
}

func TestStormIsBounded(t *testing.T) {
	inBed(t, single, func(b *bed) {
		b.set(func() { b.broken["ops"] = true })
		for round := range 8 {
			var all []health.Problem
			for i := range 2 * maxPerKind {
				all = append(all, health.Criticalf(health.VMCrashed, fmt.Sprint("vm ", round, "-", i), "it has crashed"))
			}
			b.report("a", all...)
			time.Sleep(2 * time.Minute)
		}
		e := b.nodes["a"].engine
		require.LessOrEqual(b, len(e.List().Open), maxPerKind+2)
		require.LessOrEqual(b, e.Receivers()[0].Queued, maxEvents+len(e.List().Open))
		b.report("a")
		b.set(func() { b.broken["ops"] = false })
		time.Sleep(2 * tenMinutes)
		require.NotEmpty(b, b.take("ops"))
		require.True(b, b.dropped)
		require.Zero(b, e.Receivers()[0].Queued)
	})
}

func TestHeartbeatNeedsQuorum(t *testing.T) {
	inBed(t, three, func(b *bed) {
		b.set(func() { b.receivers = []bundle.Receiver{{Name: "ops", Heartbeat: "x", Every: time.Minute}} })
		b.expect(3*time.Minute-2*interval, "a", "a", "a")
		b.set(func() { b.nodes["a"].cut, b.leader = true, "b" })
		b.expect(2*time.Minute-interval, "b", "b")
		b.set(func() { b.nodes["b"].cut, b.nodes["c"].cut = true, true })
		b.expect(tenMinutes)
	})
}

// TestRandomFaults: whatever happens to the nodes, the events of each alert alternate, and all end cleared.
func TestRandomFaults(t *testing.T) {
	tier.Long(t)
	for seed := range uint64(10) {
		inBed(t, three, func(b *bed) {
			r := rand.New(rand.NewPCG(seed, 1))
			for range 25 {
				i := r.IntN(3)
				name, pause := three[i], time.Duration(r.IntN(90))*time.Second
				b.set(func() { b.leader = three[(i+1+r.IntN(2))%3] })
				switch r.IntN(4) {
				case 0:
					b.stop(name)
					time.Sleep(pause)
					b.start(name)
				case 1:
					b.set(func() { b.nodes[name].cut = true })
					time.Sleep(pause)
					b.set(func() { b.nodes[name].cut = false })
				default:
					b.report(name, []health.Problem{mirror, health.Warningf(health.Bond, "", "down")}[r.IntN(2):][:r.IntN(2)]...)
				}
				time.Sleep(3*time.Second + time.Duration(r.IntN(60))*time.Second)
			}
			for _, name := range three {
				b.report(name)
			}
			time.Sleep(maxClearDelay + tenMinutes)
			open, got := map[string]bool{}, b.take("ops")
			require.NotEmpty(b, got)
			for _, line := range got {
				what, alert, _ := strings.Cut(line, " ")
				require.Equal(b, what == v1.AlertCleared, open[alert], "seed %d: %s in %q", seed, line, got)
				open[alert] = true
				if what == v1.AlertCleared {
					delete(open, alert)
				}
			}
			require.Empty(b, open, "seed %d", seed)
		})
	}
}

func TestASilenceOfAVMCoversItsJobs(t *testing.T) {
	inBed(t, []string{"a"}, func(b *bed) {
		_, err := b.nodes["a"].engine.Silences.Add(t.Context(), "ann", v1.NewSilence{Object: "vm db", For: 7200})
		require.NoError(t, err)
		b.report("a", health.Warningf(health.Backup, "vm db job night", "it fails"), health.Warningf(health.Backup, "vm db2 job night", "it fails"))
		b.expect(time.Hour, "raised backup vm db2 job night")
	})
}

func backupFails(vm vmid.Ref) health.Problem {
	p := health.Warningf(health.Backup, "vm "+vm.Name+" job night", "the backup of %s fails", vm.Name)
	p.VM = vm.ID
	return p
}

func TestAnAlertStaysWithItsVM(t *testing.T) {
	inBed(t, []string{"a"}, func(b *bed) {
		vm := vmid.Ref{Name: "db"}
		b.report("a", backupFails(vm))
		b.expect(time.Hour, "raised backup vm db job night")
		vm.ID = vmid.New()
		b.report("a", backupFails(vm))
		b.expect(10 * time.Minute)

		vm.Name = "orders"
		b.report("a", backupFails(vm))
		b.expect(10 * time.Minute)
		open := b.nodes["a"].engine.List().Open
		require.Len(t, open, 1)
		require.Equal(t, "vm orders job night", open[0].Object)
		require.Equal(t, "the backup of orders fails", open[0].Text)

		b.report("a", backupFails(vmid.Ref{ID: vmid.New(), Name: "orders"}))
		b.expect(time.Hour, "raised backup vm orders job night", "cleared backup vm orders job night")
	})
}

func TestASilenceStaysWithItsVM(t *testing.T) {
	inBed(t, []string{"a"}, func(b *bed) {
		silences, id := b.nodes["a"].engine.Silences, vmid.New()
		b.set(func() { b.vms = []vmid.Ref{{ID: id, Name: "db"}} })
		_, err := silences.Add(t.Context(), "ann", v1.NewSilence{Object: "vm db", For: 7200})
		require.NoError(t, err)

		renamed, namesake := vmid.Ref{ID: id, Name: "orders"}, vmid.Ref{ID: vmid.New(), Name: "db"}
		b.set(func() { b.vms = []vmid.Ref{renamed, namesake} })
		b.report("a", backupFails(renamed), backupFails(namesake))
		b.expect(time.Hour, "raised backup vm db job night")
		require.Equal(t, "vm orders", silences.List()[0].Object)
	})
}
