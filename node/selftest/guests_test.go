package selftest

import (
	"encoding/json"
	"errors"
	"net"
	"slices"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"

	"ringo/internal/guestcheck"
	"ringo/memory"
	"ringo/node"
	"ringo/vcpu"
)

// brokenBackend makes no VM while it is broken.
type brokenBackend struct {
	vcpu.Backend
	broken bool
}

// Caps hides the fake's offer of nesting, under which no hypervisor can run.
func (b *brokenBackend) Caps() vcpu.Caps {
	caps := b.Backend.Caps()
	caps.Nested = nil
	return caps
}

func (b *brokenBackend) NewStage2(frames memory.PageAllocator) (memory.Stage2, error) {
	if b.broken {
		return nil, errors.New("erratum")
	}
	return b.Backend.NewStage2(frames)
}

func TestFaultOfOneKindOfCore(t *testing.T) {
	m := newMachine(t, func(*node.Host) {})
	b, confine := &brokenBackend{Backend: m.HV.Backend}, m.Confine
	m.HV.Backend = b
	m.Confine = func(cpus []int) {
		confine(cpus)
		b.broken = slices.Contains(cpus, 2)
	}
	requireLines(t, lines(m.checkConformance), `ok CPUs 0-1,4 \(fast\): \d+ cases passed, 0 failed`,
		`FAIL CPU 2 \(slow\): 0 cases passed.*exit/in/16-bit on CPU 2 fails 3 of 3 times: NewStage2: erratum`)
	requireLines(t, lines(m.measureExits), `(ok|warn) CPUs 0-1,4: CPUID [1-9]\d* ns, port [1-9]\d* ns`, "FAIL CPU 2: .*erratum")
	requireLines(t, lines(m.checkTimers)[:1], "FAIL CPU 2: .*erratum")

	m.Confine = func([]int) {}
	requireLines(t, lines(m.measureExits), "FAIL .* no guest has run on CPUs 0-1,4", "FAIL")
}

func TestCoreKind(t *testing.T) {
	type leaves map[[2]uint32][4]uint32
	intel := func(coreType, l3 uint32) leaves {
		return leaves{{0, 0}: {0x23}, {1, 0}: {0xa06a4}, {7, 0}: {3: 1 << 15}, {0x1a, 0}: {coreType << 24}, {4, 3}: {l3}}
	}
	for want, cpu := range map[string]leaves{
		"model a06a4, performance cores": intel(0x40, 0x63),
		"model a06a4, efficiency cores":  intel(0x20, 0x63),
		"model a06a4, low-power cores":   intel(0x20, 0),
		"model b20f40, efficiency cores": {{0, 0}: {0x10}, {1, 0}: {0xb20f40}, {0x8000_0000, 0}: {0x8000_0028}, {0x8000_0026, 0}: {1 << 30, 1 << 28}},
		"model 50654":                    {{0, 0}: {0x16}, {1, 0}: {0x50654}, {0x8000_0000, 0}: {0x8000_0008}, {0x8000_0026, 0}: {1 << 30}},
	} {
		require.Equal(t, want, CoreKind(func(leaf, sub uint32) (a, b, c, d uint32) {
			r := cpu[[2]uint32{leaf, sub}]
			return r[0], r[1], r[2], r[3]
		}))
	}
}

// faultyGuest changes the replies that a guest writes.
type faultyGuest struct {
	net.Conn
	change func(*guestcheck.Reply)
}

func (g faultyGuest) Write(p []byte) (int, error) {
	var r guestcheck.Reply
	if json.Unmarshal(p, &r) != nil || r.Digests == nil {
		return g.Conn.Write(p)
	}
	g.change(&r)
	return len(p), json.NewEncoder(g.Conn).Encode(r)
}

func TestExercise(t *testing.T) {
	try := func(cpus int, change func(*guestcheck.Reply)) (err error) {
		synctest.Test(t, func(t *testing.T) {
			host, guest := net.Pipe()
			defer host.Close()
			go guestcheck.Serve(faultyGuest{guest, change}, guestcheck.Hello{CPUs: cpus})
			_, err = exercise(host, 2, func() error { return nil })
		})
		return err
	}
	require.NoError(t, try(2, func(*guestcheck.Reply) {}))
	require.ErrorContains(t, try(1, nil), "1 of 2 vCPUs")
	require.ErrorContains(t, try(2, func(r *guestcheck.Reply) { r.Digests[1][0] ^= 1 }), "wrong results")
	require.ErrorContains(t, try(2, func(r *guestcheck.Reply) { r.Took += r.Took / 20 }), "1.050 s by its clock")
	require.ErrorContains(t, try(2, func(r *guestcheck.Reply) { r.Took /= 2 }), "0.500 s by its clock")
}
