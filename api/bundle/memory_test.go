package bundle

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func decoded(text string) (*Bundle, Problems) {
	d := decoder{}
	b := d.bundle([]byte(text))
	return b, d.failure()
}

const ofOneG = "vms:\n- name: a\n  kernel: k\n  memory: 1G\n  "

func TestMemoryKeys(t *testing.T) {
	vm := func(lines string) *VM {
		b, problems := decoded(ofOneG + lines)
		require.Empty(t, problems)
		return &b.VMs[0]
	}
	v := vm("")
	require.Equal(t, []uint64{0, 0, 1 << 30, 1 << 30}, []uint64{v.MemoryMin, v.MemoryMax, v.MinMemory(), v.MaxMemory()})
	require.False(t, v.Dynamic())
	require.False(t, vm("memory-min: 1G\n  memory-max: 1G").Dynamic())

	v = vm("memory-min: 64M")
	require.True(t, v.Dynamic())
	require.Equal(t, []any{"ringo-1", 20, 100}, []any{v.Machine, v.MemoryBuffer, v.MemoryWeight})

	v = vm("memory-max: 4G\n  memory-buffer: 0%\n  memory-weight: 7\n  memory-group: web")
	require.True(t, v.Dynamic())
	require.Equal(t, []any{"ringo-2", uint64(4 << 30), 0, 7, "web"}, []any{v.Machine, v.MaxMemory(), v.MemoryBuffer, v.MemoryWeight, v.MemoryGroup})
}

func TestSwapKeys(t *testing.T) {
	for text, want := range map[string]*Swap{
		"swap:":                                 nil,
		"swap: {volume: main/swap, size: 1G}":   {Volume: "main/swap", Size: 1 << 30},
		"swap.device: sdc":                      {Device: "sdc"},
		"swap: {san: array/03}\n  name: node-a": {SAN: "array/3"},
	} {
		b, problems := decoded(withSwap(text, "ram: 1M"))
		require.Empty(t, problems, text)
		require.Equal(t, want, b.Node.Swap, text)
	}
}

func withSwap(line, disk string) string {
	return "node:\n  " + line + "\n  state: sda\npools: [{name: main, device: sdb}]\n" +
		"san: [{name: array, portals: 10.0.0.1, target: iqn.a}, {name: alias, portals: 10.0.0.2, target: iqn.a}]\n" +
		ofOneG + "disks: [{" + disk + "}]\n"
}

func TestMemoryProblems(t *testing.T) {
	for text, want := range map[string]string{
		ofOneG + "memory-min: 2G":                          ":5: vms[0].memory-min: bad value: found 2G, expected at most memory, which is 1G",
		ofOneG + "memory-min: 30M":                         ":5: vms[0].memory-min: bad value: found 30M, expected at least 32M",
		ofOneG + "memory-min: 65M\n  memory-weight: 5":     ":5: vms[0].memory-min: bad value: found \"65M\", expected a multiple of 2M",
		ofOneG + "memory-max: 512M":                        ":5: vms[0].memory-max: bad value: found 512M, expected at least memory",
		ofOneG + "memory-max: 2G\n  machine: ringo-1":      ":5: vms[0].memory-max: bad value: ringo-1 has no PCI bus",
		ofOneG + "memory-max: 2G\n  memory-buffer: 1001":   ":6: vms[0].memory-buffer: bad value: found 1001",
		ofOneG + "memory-buffer: 20":                       ":5: vms[0].memory-buffer: bad value: it is for dynamic memory",
		ofOneG + "memory-min: 1G\n  memory-weight: 5":      ":6: vms[0].memory-weight: bad value: it is for dynamic memory",
		ofOneG + "memory-group: a":                         "add a smaller memory-min or a larger memory-max",
		withSwap("swap: {}", "ram: 1M"):                    ":2: node.swap: missing key: it needs one of",
		withSwap("swap: sdc", "ram: 1M"):                   ":2: node.swap: wrong type",
		withSwap("swap.volume: main/s", "ram: 1M"):         "a swap volume needs size",
		withSwap("swap: {device: c, size: 1G}", "ram: 1M"): "size is only for a volume",
		withSwap("swap: {device: c, san: a/1}", "ram: 1M"): "found san and device",
		withSwap("swap.device: sda", "ram: 1M"):            ":2: node.swap.device: bad value: the device sda is that of node.state",
		withSwap("swap.device: sdb", "ram: 1M"):            "holds the pool main",
		withSwap("swap.san: other/1", "ram: 1M"):           ":2: node.swap.san: bad value: the LUN \"other/1\" is of a SAN that",
		withSwap("swap.device: sdc", "device: sdc"):        ":10: vms[0].disks: bad value: the device sdc is that of node.swap",
		withSwap("swap.san: array/1", "san: alias/1"):      "the unit array/1 is that of node.swap",

		withSwap("swap: {volume: far/s, size: 1G}", "ram: 1M"):         "a cluster pool cannot hold swap",
		withSwap("swap: {volume: main/s, size: 1G}", "volume: main/s"): "the volume main/s is that of node.swap",
	} {
		_, problems := decoded(text)
		require.Len(t, problems, 1, text)
		require.ErrorContains(t, problems, want)
	}
}
