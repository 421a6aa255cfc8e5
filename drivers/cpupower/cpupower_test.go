package cpupower

import (
	"maps"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// model is a CPU by the manuals, with their numbers: registers that it lacks raise #GP, and so do
// the HWP registers until HWP is enabled.
type model struct {
	leaves map[uint32][4]uint32
	msrs   map[uint32]uint64
	writes int
}

func (m *model) CPUID(leaf, _ uint32) (eax, ebx, ecx, edx uint32) {
	if last := m.leaves[leaf&0x8000_0000][0]; leaf > last {
		return ^uint32(0), ^uint32(0), ^uint32(0), ^uint32(0) // Intel's answer with another leaf
	}
	r := m.leaves[leaf]
	return r[0], r[1], r[2], r[3]
}

func (m *model) ReadMSR(msr uint32) (uint64, bool) {
	if (msr == 0x771 || msr == 0x774) && m.msrs[0x770] == 0 {
		return 0, false
	}
	v, ok := m.msrs[msr]
	return v, ok
}

func (m *model) WriteMSR(msr uint32, v uint64) bool {
	if _, ok := m.ReadMSR(msr); !ok {
		return false
	}
	m.writes++
	m.msrs[msr] = v
	return true
}

func (m *model) with(leaf uint32, register int, set, clear uint32) *model {
	r := m.leaves[leaf]
	r[register] = r[register]&^clear | set
	m.leaves[leaf] = r
	return m
}

func (m *model) holding(msrs map[uint32]uint64) *model {
	maps.Copy(m.msrs, msrs)
	return m
}

func intel(signature, power uint32) *model {
	return &model{
		leaves: map[uint32][4]uint32{
			0: {0x20, 0x756e6547}, 1: {signature, 0, 1<<3 | 1<<7}, 5: {64, 64, 3, 0x1000_2020}, 6: {power, 0, 1},
			0x8000_0000: {0x8000_0008}, 0x8000_0007: {3: 1 << 8},
		},
		msrs: map[uint32]uint64{0xe7: 0, 0xe8: 0, 0x1a0: 1 << 16, 0x199: 0},
	}
}

func withHWP(signature uint32, caps uint64) *model {
	return intel(signature, 0x586).holding(map[uint32]uint64{0x770: 0, 0x771: caps, 0x773: 3, 0x774: 0x8000_ff01})
}

func n100() *model { return withHWP(0xb06e0, 0x0107_0822) }

func haswellXeon() *model {
	m := intel(0x306f2, 0x77).holding(map[uint32]uint64{0xce: 24 << 8, 0x1ad: 0x1d1e_2020})
	return m.with(5, 3, 0x2120, ^uint32(0))
}

func zen(features uint32) *model {
	return &model{
		leaves: map[uint32][4]uint32{
			0: {0x10, 0x68747541}, 1: {0xa10f11, 0, 1 << 3}, 5: {64, 64, 3, 0x11}, 6: {4, 0, 1},
			0x8000_0000: {0x8000_0028}, 0x8000_0007: {3: 1<<7 | 1<<8}, 0x8000_0008: {1: features},
		},
		msrs: map[uint32]uint64{0xc001_0062: 2},
	}
}

func genoa() *model {
	return zen(1 << 27).holding(map[uint32]uint64{0xc001_02b0: 0xffa5_7c1c, 0xc001_02b1: 0, 0xc001_02b3: 0})
}

func TestFrequency(t *testing.T) {
	proLiant := func(names string) [][]byte {
		return [][]byte{[]byte("FACP......HP    ProLiant"), []byte("SSDT" + names)}
	}
	for _, c := range []struct {
		name   string
		cpu    *model
		policy Policy
		acpi   [][]byte
		want   map[uint32]uint64 // nil: nothing is written
		says   string
	}{
		{"N100", n100(), Balanced, nil, map[uint32]uint64{0x770: 1, 0x773: 0, 0x774: 0x8000_2201}, "HWP, balanced"},
		{"N100 at full speed", n100(), Performance, nil, map[uint32]uint64{0x774: 0x2222}, "HWP, performance"},
		{"N100 left alone", n100(), Firmware, nil, nil, "power=firmware"},
		{"in a VM", n100().with(1, 2, 1<<31, 0), Balanced, nil, nil, "hypervisor"},
		{"Sapphire Rapids", withHWP(0x806f8, 0x0508_1426), Balanced, nil, map[uint32]uint64{0x774: 0x2000_2605}, "HWP"},
		{"out of band", withHWP(0x806f8, 0x0508_1426).holding(map[uint32]uint64{0x1aa: 1 << 8}), Balanced, nil, nil, "by the firmware"},
		{"HWP without a preference", haswellXeon().with(6, 0, 1<<7, 0).holding(map[uint32]uint64{0x770: 0}), Balanced, nil, map[uint32]uint64{0x770: 0, 0x199: 0x2000}, "P-state"},
		{"the same, enabled", n100().with(6, 0, 0, 1<<10).holding(map[uint32]uint64{0x770: 1}), Balanced, nil, map[uint32]uint64{0x774: 0x2201}, "HWP"},
		{"Haswell", haswellXeon(), Balanced, proLiant("_PSS PCCH"), map[uint32]uint64{0x199: 0x2000}, "highest P-state"},
		{"without turbo", haswellXeon().holding(map[uint32]uint64{0x1a0: 1<<16 | 1<<38}), Balanced, nil, map[uint32]uint64{0x199: 0x1800}, "P-state"},
		{"without SpeedStep", haswellXeon().holding(map[uint32]uint64{0x1a0: 0}), Balanced, nil, nil, "offers neither"},
		{"ProLiant's regulator", haswellXeon(), Balanced, proLiant("PCCH"), nil, "by the firmware"},
		{"Silvermont, whose P-states have a voltage", intel(0x30678, 7), Balanced, nil, nil, "offers neither"},
		{"Genoa", genoa(), Balanced, nil, map[uint32]uint64{0xc001_02b1: 1, 0xc001_02b3: 0x8000_7cff}, "CPPC, balanced"},
		{"Genoa at full speed", genoa(), Performance, nil, map[uint32]uint64{0xc001_02b3: 0xa5ff}, "CPPC"},
		{"Rome", zen(0), Balanced, nil, map[uint32]uint64{0xc001_0062: 0}, "highest P-state"},
		{"CPPC without its registers", zen(1 << 27), Balanced, nil, nil, "CPPC failed: CPU 0 refuses MSR 0xc00102b1"},
	} {
		t.Run(c.name, func(t *testing.T) {
			require.Contains(t, Start([]CPU{c.cpu}, c.policy, c.acpi).Frequency, c.says)
			for msr, v := range c.want {
				require.Equal(t, v, c.cpu.msrs[msr], "MSR %#x", msr)
			}
			if c.want == nil {
				require.Zero(t, c.cpu.writes)
			}
		})
	}
}

func TestIdle(t *testing.T) {
	idle := func(m *model, p Policy) IdleState { return Start([]CPU{m}, p, nil).Idle }
	require.Equal(t, IdleState{0x20, 400 * time.Microsecond}, idle(haswellXeon(), Balanced))
	require.Zero(t, idle(haswellXeon(), Performance))
	for name, m := range map[string]*model{
		"AMD":                       genoa(),
		"in a VM":                   haswellXeon().with(1, 2, 1<<31, 0),
		"MWAIT is off in the setup": haswellXeon().with(1, 2, 0, 1<<3),
		"no such state":             haswellXeon().with(5, 3, 0, 0xf000),
		"the timer stops":           haswellXeon().with(6, 0, 0, 1<<2),
		"the TSC stops":             haswellXeon().with(0x8000_0007, 3, 0, 1<<8),
		"an unknown model":          haswellXeon().with(1, 0, 0xf06f0, 0),
	} {
		require.Zero(t, idle(m, Balanced), name)
	}
}

func TestHybrid(t *testing.T) {
	alder := func(kind uint32, caps uint64) *model {
		return withHWP(0x90672, caps).with(7, 3, 1<<15, 0).with(0x1a, 0, kind<<24|1, 0)
	}
	p, e := alder(0x40, 0x0110_2e40), alder(0x20, 0x010d_1b26)
	s := Start([]CPU{p, p, e}, Balanced, nil)
	require.Equal(t, []bool{false, false, true}, s.Efficient)
	require.Equal(t, "hybrid; CPUs [2] are efficiency cores", s.Cores())
	require.Equal(t, [2]uint64{0x8000_4001, 0x8000_2601}, [2]uint64{p.msrs[0x774], e.msrs[0x774]}, "each has its own range")
	require.Nil(t, Start([]CPU{p, p}, Balanced, nil).Efficient, "the efficiency cores are turned off")
	require.Nil(t, Start([]CPU{n100(), n100()}, Balanced, nil).Efficient)

	strix := func(kind uint32) CPU { return genoa().with(0x8000_0026, 0, 1<<30, 0).with(0x8000_0026, 1, kind<<28, 0) }
	require.Equal(t, []bool{false, true}, Start([]CPU{strix(0), strix(1)}, Firmware, nil).Efficient)
}

func TestMeter(t *testing.T) {
	const year = 800e6 * 86400 * 365
	busy, stopped := n100().holding(map[uint32]uint64{0xe7: 1<<64 - 5, 0xe8: 77}), n100()
	m := NewMeter([]CPU{busy, stopped}, 800e6)
	busy.msrs[0xe7] += year
	busy.msrs[0xe8] += year * 4.25
	require.Equal(t, []int{3400, 0}, m.MHz())
	require.Empty(t, NewMeter([]CPU{n100().with(6, 2, 0, 1)}, 800e6).MHz())
}
