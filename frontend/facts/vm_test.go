package facts_test

import (
	"fmt"
	"maps"
	"testing"

	"github.com/stretchr/testify/require"

	v1 "ringo/api/v1"
	"ringo/frontend/facts"
)

// Both styles have the same rows, and differ only in the values that were released so.
func TestVMInBothStyles(t *testing.T) {
	v := v1.VMDetails{
		Name: "web", Node: "a", Protected: true, State: v1.StatePaused, Waiting: "waits for disk 0", Uptime: 90.2, Starts: 2, Load: v1.Load{Memory: 3 << 20},
		Definition: v1.Definition{
			Tags: []string{"a", "b"}, Machine: "ringo-3", Memory: 8 << 20, MemoryMax: 16 << 20, VCPUs: 1, VCPUsMax: 4, CPUWeight: 100, CPUCap: 50,
			Kernel: "linux", BootProtocol: "auto", Autostart: true, StartOrder: 7, StartDelay: 1.5, OnCrash: "stop", OnPoweroff: "stop",
			Console: v1.DefinedConsole{Scrollback: 1 << 20}, Clock: "utc", ClockPause: "catch-up", Vsock: true,
			Disks: []v1.DefinedDisk{{Volume: "main/web", Bus: "nvme", ReadOnly: true}},
			NICs:  []v1.DefinedNIC{{Network: "lan", Model: "virtio", VLAN: 5, Isolated: true, Trunk: "10,20-29", ExtraMACs: []string{"any"}, Disconnected: true}},
		},
		Disks: []v1.DiskTraffic{{Reads: 1, Writes: 2}}, NICs: []v1.NICTraffic{{MAC: "02:00:00:00:00:01", Sent: 3, Dropped: 7, Drops: v1.Drops{VLAN: 2, MAC: 5}}},
	}
	rows := func(style facts.Style) map[string]string {
		all := map[string]string{}
		facts.Writer{Row: func(label, text string) { all[label] = text }, Size: func(n uint64) string { return fmt.Sprint(n>>20, "M") }}.VM(&v, style)
		return all
	}
	want := map[string]string{
		"name": "web", "tags": "a, b", "state": "paused, waits for disk 0", "node": "a", "ha": "yes", "uptime": "1m30s", "last end": "-", "starts": "2",
		"machine": "ringo-3", "memory": "8M, 3M in use", "memory-min": "8M", "memory-max": "16M", "memory-buffer": "20%",
		"memory-weight": "100", "memory-group": "-", "vcpus": "1", "vcpus-max": "4", "cpu-weight": "100", "cpu-cap": "50 % of one CPU",
		"kernel": "linux", "initrd": "-", "cmdline": "-", "autostart": "yes", "on-crash": "stop", "on-poweroff": "stop",
		"scrollback": "1M", "clock": "utc", "cpuid hidden": "-", "vsock": "true", "debug-exit": "false",
		"disk 0": "volume main/web, nvme, read-only; 1 reads, 2 writes",
		"nic 0": "network lan, 02:00:00:00:00:01, VLAN 5, trunk 10,20-29, extra MACs any, disconnected, isolated; 3 frames sent, 0 received, " +
			"7 dropped (2 vlan-not-allowed, 5 mac-not-allowed)",
	}
	require.Equal(t, want, rows(facts.Ringoctl))
	maps.Copy(want, map[string]string{
		"memory": "8M",
		"kernel": "linux (boot-protocol auto)", "autostart": "yes, order 7, delay 1.5s",
	})
	require.Equal(t, want, rows(facts.Console))
}

func TestVMThatWaitsForItsDisk(t *testing.T) {
	v := v1.VMDetails{
		State: v1.StateRunning, Waiting: "waits for its disk", Definition: v1.Definition{Disks: []v1.DefinedDisk{{Volume: "main/web"}}},
		Disks: []v1.DiskTraffic{{Failed: 2, Retried: 30, LastError: "no space"}},
	}
	rows := map[string]string{}
	facts.Writer{Row: func(label, text string) { rows[label] = text }, Size: func(n uint64) string { return fmt.Sprint(n) }}.VM(&v, facts.Ringoctl)
	require.Equal(t, "waiting, for its disk", rows["state"])
	require.Equal(t, "2 failed requests, 30 retries of held ones; last: no space", rows["  errors"])
}

func TestCheckpointRateBelowOne(t *testing.T) {
	v := v1.VMDetails{FaultTolerance: &v1.FaultTolerance{State: v1.FTProtected, CheckpointRate: 0.5}}
	rows := map[string]string{}
	facts.Writer{Row: func(label, text string) { rows[label] = text }, Size: func(n uint64) string { return fmt.Sprint(n) }}.VM(&v, facts.Ringoctl)
	require.Contains(t, rows["checkpoints"], "0.5/s")
}

func TestVMOfALostNodeHasNoCounters(t *testing.T) {
	d := v1.Definition{Memory: 8, Disks: []v1.DefinedDisk{{Volume: "main/web"}}, NICs: []v1.DefinedNIC{{Network: "lan"}}}
	v := v1.VMDetails{
		ID: "K4", State: v1.StateUnknown, Definition: d,
		Disks: make([]v1.DiskTraffic, 1), NICs: make([]v1.NICTraffic, 1), AlsoOn: []string{"b"},
	}
	rows := map[string]string{}
	facts.Writer{Row: func(label, text string) { rows[label] = text }, Size: func(n uint64) string { return fmt.Sprint(n) }}.VM(&v, facts.Ringoctl)
	require.Equal(t, []string{"K4", "-", "8", "volume main/web", "network lan"}, []string{rows["id"], rows["starts"], rows["memory"], rows["disk 0"], rows["nic 0"]})
	require.Contains(t, rows["also on"], "b: another VM of this name")
}
