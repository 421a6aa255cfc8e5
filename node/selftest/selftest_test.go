package selftest

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/internal/wait"
	"ringo/network/ether"
	"ringo/node"
	"ringo/node/network"
	"ringo/node/nodetest"
	"ringo/node/storage/hostdisk"
	"ringo/storage/block"
	"ringo/storage/faulty"
	"ringo/storage/ram"
)

// newMachine returns a machine with two kinds of cores, whose clock is right.
func newMachine(t *testing.T, change func(*node.Host)) *Machine {
	host := nodetest.NewMachine(t, 64<<20).Host
	host.Disks, host.NICs = nil, nil
	change(&host)
	n, err := node.New(host)
	require.NoError(t, err)
	t.Cleanup(n.Networks.Close)
	var confined []int
	var ticks uint64
	pass := func(f *Findings) { f.Addf(Passed, "fine") }
	return &Machine{
		Node: n, HV: host.HV, Cores: []Cores{{"fast", []int{0, 1, 4}}, {"slow", []int{2}}},
		Confine: func(cpus []int) { confined = cpus },
		GuestTicks: func(cpu int) uint64 {
			if slices.Contains(confined, cpu) {
				ticks++
			}
			return ticks
		},
		RTC:   func() uint64 { return uint64(time.Now().Unix()) },
		Start: pass, Clocks: pass, IOMMU: pass, HardwareErrors: pass,
	}
}

// lines runs a check, and returns its findings as text.
func lines(run func(context.Context, *Findings)) (all []string) {
	for _, f := range (check{"", 10 * time.Minute, run}).execute() {
		all = append(all, strings.TrimSpace(fmt.Sprintf("%v %s\n%s", f.Status, f.Text, f.Detail)))
	}
	return all
}

func requireLines(t *testing.T, got []string, patterns ...string) {
	t.Helper()
	require.Len(t, got, len(patterns))
	for i, p := range patterns {
		require.Regexp(t, "(?s)^"+p, got[i])
	}
}

func TestChecksThatHangOrPanicFail(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		requireLines(t, lines(func(_ context.Context, f *Findings) {
			f.Addf(Passed, "so far")
			<-t.Context().Done()
		}), "ok so far", "FAIL the check hangs.*TestChecksThatHangOrPanicFail")
		requireLines(t, lines(func(context.Context, *Findings) { panic("boom") }), "FAIL .*boom.*selftest_test.go")
		requireLines(t, lines(func(ctx context.Context, _ *Findings) { <-ctx.Done() }), "FAIL not finished")
	})
}

func TestReportOfAMachineWithoutVMs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		disk := &faulty.Injector{Disk: nodetest.NewDisk("S3EVNX0K")}
		m := newMachine(t, func(h *node.Host) {
			h.HV.Backend, h.HV.NoBackend = nil, errors.New("off")
			h.Disks = []hostdisk.Disk{{Name: "sda", Disk: disk}}
		})
		m.Node.Log.Warnf("S3EVNX0K at 0000:03:00.0 and 3c:ec:ef:12:34:56")
		m.Node.Log.Warnf("sas_addr(0x500605b00a1b2c30), WWPN x21000024ff3dd7a4, RIP ffffffff81000000")
		m.IOMMU = func(f *Findings) { f.Addf(Warning, "a\x1b[2J\nb") }
		var progress strings.Builder
		r := Run(m, &progress)
		require.Regexp(t, `^Ringo self-test: FAILED .*\n  FAIL links .*\n  skip conformance `, r.Summary)
		require.Contains(t, r.Summary, "a?[2J; b")
		require.Contains(t, r.Details, " ... at 0000:03:00.0 and 3c:ec:ef:...\n")
		require.Contains(t, r.Details, "sas_addr(0x...), WWPN x..., RIP ffffffff81000000\n")
		require.Contains(t, progress.String(), "self-test: disks ...\n  ok   disks ")
		for _, op := range []block.Op{block.Write, block.WriteZeroes, block.Discard, block.Flush} {
			require.Zero(t, disk.Count(op))
		}
	})
}

func TestLinkWithoutDHCP(t *testing.T) {
	here, _ := nodetest.Patches()
	m := newMachine(t, func(h *node.Host) {
		h.NICs = []network.NIC{{Name: "eth0", MAC: ether.MAC{2, 5: 1}, Link: here[0]}}
	})
	requireLines(t, lines(func(ctx context.Context, f *Findings) {
		ctx, sent := context.WithCancel(ctx)
		go func() {
			defer sent()
			for wait.Sleep(ctx, time.Millisecond) && (m.Node.Networks.Find("eth0") == nil || m.Node.Networks.Find("eth0").UplinkStats().Received.Frames == 0) {
			}
		}()
		m.checkLinks(ctx, f)
	}), `warn eth0 .* no answer by DHCP; frames sent: [1-9]\d*, received: 0`)
}

func TestMissingDevices(t *testing.T) {
	m := newMachine(t, func(*node.Host) {})
	requireLines(t, lines(m.checkLinks), "FAIL there is no NIC")
	requireLines(t, lines(m.checkDisks), "warn there is no disk")
	requireLines(t, lines(m.checkLinux), "skip .*driver pack")
	m.DriverPack = []byte("cut off")
	requireLines(t, lines(m.checkLinux), "FAIL .*write the boot medium again")
}

// deafQueue completes the requests of one queue without a transfer.
type deafQueue struct{ block.Disk }

func (d deafQueue) Submit(queue int, batch []*block.Request) {
	if queue == 3 {
		block.FinishAll(batch)
	} else {
		d.Disk.Submit(queue, batch)
	}
}

func TestDisks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const size = 3<<20 + 512
		blank := func() block.Disk { return ram.NewBytes(make([]byte, size), false) }
		failsAtEnd := func(err error) block.Disk {
			return &faulty.Injector{Disk: blank(), Before: func(r *block.Request) error {
				if r.Offset+r.Length == size {
					return err
				}
				return nil
			}}
		}
		hung := (&faulty.Injector{Disk: blank()}).Hold(func(*block.Request) bool { return true })
		defer hung.Release()
		m := newMachine(t, func(*node.Host) {})
		for _, d := range []block.Disk{
			hung, blank(), ram.NewBytes(make([]byte, 512), false), deafQueue{blank()},
			failsAtEnd(errors.New("bad sector")), failsAtEnd(block.ErrFenced), nodetest.WornDisk{Disk: blank()},
		} {
			m.Node.Disks.Add(hostdisk.Disk{Disk: d})
		}
		requireLines(t, lines(m.checkDisks), "FAIL sda.* does not answer", "ok sdb", "ok sdc", "FAIL .* different data",
			"FAIL .* at byte 2097664: .*bad sector", "warn .* reserved", "warn .* endurance")
	})
}

func TestClockRate(t *testing.T) {
	for rate, want := range map[float64]string{1: "ok", 1.002: "ok", 1.02: "FAIL .* 0.98", 0.96: "FAIL .* 1.04", 0: "warn .* does not run"} {
		synctest.Test(t, func(t *testing.T) {
			began := time.Now()
			m := &Machine{RTC: func() uint64 { return uint64(time.Since(began).Seconds() * rate) }}
			requireLines(t, lines(func(_ context.Context, f *Findings) { m.checkRate(f) }), want)
		})
	}
}

func TestPagesLoseNothing(t *testing.T) {
	report := "  FAIL disks       " + strings.Repeat("word ", 30) + strings.Repeat("x", 200) + "\n\nend\n"
	for _, columns := range []int{1, 20, 80, 500} {
		var shown string
		for _, page := range Pages(report, columns, 3) {
			require.LessOrEqual(t, len(page), 3)
			for _, row := range page {
				require.LessOrEqual(t, len(row.Text), columns)
				require.True(t, row.Status == Failed || !strings.Contains(row.Text, "x"))
				shown += row.Text
			}
		}
		require.Equal(t, strings.Join(strings.Fields(report), ""), strings.ReplaceAll(shown, " ", ""))
	}
}
