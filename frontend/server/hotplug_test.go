package server_test

import (
	"encoding/binary"
	"net/http"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/api/client"
	"ringo/api/v1"
	"ringo/boot/layout"
	"ringo/frontend/server/servertest"
	"ringo/hv"
	"ringo/node/snapshot"
)

func machineOf(t testing.TB, s *servertest.Site, vm string) *hv.VM {
	t.Helper()
	return s.FindVM(vm).Machine().(*hv.VM)
}

// pluggedVM is a running VM "hot", with the test as its guest.
type pluggedVM struct {
	*servertest.Site
	t testing.TB
}

// slots returns the hot-plug slots in which the guest finds a device.
func (p pluggedVM) slots() (all []int) {
	_, _, mmio := machineOf(p.t, p.Site, "hot").Buses()
	for slot := layout.FirstHotplugSlot; slot <= layout.LastHotplugSlot; slot++ {
		vendor := make([]byte, 2)
		mmio.Read(uint64(layout.Q35ECAMBase)+uint64(slot)<<15, vendor)
		if vendor[0] != 0xFF {
			all = append(all, slot)
		}
	}
	return all
}

func (p pluggedVM) port(at uint64) uint32 {
	_, pio, _ := machineOf(p.t, p.Site, "hot").Buses()
	value := make([]byte, 4)
	pio.Read(at, value)
	return binary.LittleEndian.Uint32(value)
}

// consent ejects all that is asked for, as the DSDT's methods do.
func (p pluggedVM) consent() {
	_, pio, _ := machineOf(p.t, p.Site, "hot").Buses()
	pio.Write(layout.HotplugPort+8, binary.LittleEndian.AppendUint32(nil, p.port(layout.HotplugPort+4)))
	time.Sleep(time.Second)
}

func (p pluggedVM) get() v1.VM {
	v, err := p.As("ann").VMs().Get(p.t.Context(), "hot")
	require.NoError(p.t, err)
	return v
}

const hotHead = "name: hot\nmachine: ringo-3\nkernel: talk\nvcpus-max: 3\n"

// define gives it other keys behind hotHead, and returns what is pending.
func (p pluggedVM) define(keys string) []v1.PendingChange {
	p.t.Helper()
	require.NoError(p.t, p.As("ann").VMs().SetText(p.t.Context(), "hot", client.Any, hotHead+keys))
	return p.get().Pending
}

func startPlugged(s *site, keys string) pluggedVM {
	require.NoError(s.t, s.Node.Editor.Define("hot", []byte(hotHead+keys), ""))
	s.act("hot", "start")
	return pluggedVM{s.Site, s.t}
}

func TestHotplugKeepsSlots(t *testing.T) {
	onFakeClock(t, func(t *testing.T) {
		i := install(t)
		s, far := &site{i.Add("a"), t}, i.Add("b")
		c := s.As("ann")
		s.AddISO("x", "x")
		const base = "memory: 8M\ncloud-init: {hostname: hot}\n"
		p := startPlugged(s, base+"disks: [{ram: 1M}]")
		require.Empty(t, p.define(base+"vcpus: 2\ndisks: [{ram: 1M}, {volume: main/x}, {ram: 2M, bus: nvme}, {ram: 3M}]\n"+
			"nics: [{network: lan}, {network: lan, vlan: 7, model: e1000e}]"))
		require.Equal(t, []int{1, 2, 3, 4, 5, 17, 18}, p.slots(), "cloud-init stays in 2")
		require.EqualValues(t, 1<<3|1<<4|1<<5|1<<17|1<<18, p.port(layout.HotplugPort))
		mac := p.get().Definition.NICs[1].MAC

		const last = base + "vcpus: 2\ndisks: [{ram: 1M}, {ram: 2M, bus: nvme}, {ram: 3M}]\nnics: [{network: lan, vlan: 7, model: e1000e}]"
		pending := p.define(last)
		require.Len(t, pending, 2)
		require.Equal(t, v1.PendingChange{Key: "disks[1]", Old: "{volume: main/x}", Reason: "the guest has not released it yet"}, pending[0])
		require.Error(t, s.do(http.MethodDelete, "/v1/volumes/main/x", nil, nil))
		p.consent()
		require.NoError(t, s.do(http.MethodDelete, "/v1/volumes/main/x", nil, nil))
		check := func(p pluggedVM) {
			t.Helper()
			v := p.get()
			require.Equal(t, []any{v1.StateRunning, mac, uint32(2)}, []any{v.State, v.Definition.NICs[0].MAC, p.port(layout.CPUCountPort)})
			require.Nil(t, v.Next)
			require.Equal(t, []int{1, 2, 4, 5, 18}, p.slots())
			require.Len(t, machineOf(t, p.Site, "hot").CPUStats(), 2)
		}
		check(p)
		require.Empty(t, p.define(last), "the same text without slots changes nothing")

		// The snapshot is taken while a change waits, so its definition is none that the user wrote.
		require.Len(t, p.define(last+"\nvsock: true"), 1)
		completes(t, c)(c.Snapshots().Take(t.Context(), "hot", v1.NewSnapshot{Name: "s"}))
		completes(t, c)(c.Snapshots().Revert(t.Context(), "hot", "s"))
		check(p)
		require.NoError(t, c.Snapshots().Delete(t.Context(), "hot", "s"))
		for _, action := range []string{"reset", "stop", "start"} {
			s.act("hot", action)
		}
		check(p)
		require.Empty(t, p.define(base+"vcpus: 3\ndisks: [{ram: 1M}, {ram: 4M, slot: 3}, {ram: 2M, bus: nvme}, {ram: 3M}]\nnics: [{network: lan, vlan: 7, model: e1000e}]"))
		require.NoError(t, s.migrate("hot", far.Address))
		require.Equal(t, []int{1, 2, 3, 4, 5, 18}, pluggedVM{far, t}.slots())
	})
}

func TestChangesThatWait(t *testing.T) {
	onFakeClock(t, func(t *testing.T) {
		s := &site{install(t).Add("a"), t}
		const disks = "disks: [{ram: 1M, iops: 10}, {ram: 2M}]\n"
		p := startPlugged(s, "memory: 8M\n"+disks)
		require.Equal(t, []v1.PendingChange{{Key: "cloud-init.hostname", New: "hot"}, {Key: "cloud-init.user-data", New: "(hidden)"}, {Key: "memory", Old: "8M", New: "10M"}},
			p.define("memory: 10M\ntags: [web]\nautostart: false\ncpu-cap: 50\ncloud-init: {hostname: hot, user-data: '#!/bin/sh'}\ndisks: [{ram: 1M, iops: 99}, {ram: 2M}]"))
		d := p.get().Definition
		require.Equal(t, []any{false, 50, 99}, []any{d.Autostart, d.CPUCap, d.Disks[0].IOPS})
		require.EqualValues(t, 50, machineOf(t, s.Site, "hot").Config().CapPercent)
		require.Empty(t, p.define("memory: 8M\n"+disks), "it was changed back")

		for _, other := range []string{"[{ram: 2M}, {ram: 1M, iops: 10}]", "[{ram: 1M, iops: 10}, {ram: 3M}]", "[{ram: 1M, iops: 10}, {ram: 2M}, {ram: 3M, bus: sata}]"} {
			require.NotEmpty(t, p.define("memory: 8M\ndisks: "+other))
			require.Zero(t, p.port(layout.HotplugPort+4), "no eject for %s", other)
			require.Equal(t, []int{1, 2}, p.slots())
			require.Empty(t, p.define("memory: 8M\n"+disks))
		}

		v, _ := s.Node.VMs.Find("hot")
		heap := v.HostMemory().Used()
		s.AddISO("plain", "no qcow2")
		pending := p.define("memory: 8M\ndisks: [{ram: 1M, iops: 10}, {ram: 2M}, {volume: main/plain, format: qcow2}]")
		require.Contains(t, pending[0].Reason, "qcow2")
		require.Equal(t, heap, v.HostMemory().Used())
		require.Empty(t, p.define("memory: 8M\n"+disks))
		require.NoError(t, s.do(http.MethodDelete, "/v1/volumes/main/plain", nil, nil), "it is not left open")
		require.Empty(t, p.define("memory: 8M\n"+disks+"nics: [{network: lan}]"))
		require.Greater(t, v.HostMemory().Used(), heap, "admission control counts it")

		require.Len(t, p.define("memory: 8M\ndisks: [{ram: 1M, iops: 10}]"), 2)
		require.Len(t, p.define("memory: 8M\n"+disks), 1)
		require.EqualValues(t, 1<<17, p.port(layout.HotplugPort+4), "the request for the disk is withdrawn")
		s.act("hot", "reset")
		time.Sleep(time.Second)
		require.Nil(t, p.get().Next, "a reset releases the NIC")
		require.Equal(t, heap, v.HostMemory().Used())
	})
}

func TestHotplugOfAnHAVM(t *testing.T) {
	onRack(t, func(t *testing.T, r *rack) {
		ctx := t.Context()
		require.NoError(t, r.a.Do(ctx, http.MethodPost, "/v1/volumes", "", v1.NewVolume{Name: "tank/x", Size: mib}, nil))
		require.NoError(t, r.Nodes[0].Node.Editor.Define("hot", []byte(hotHead+"memory: 8M\ndisks: [{ram: 1M}]"), ""))
		require.NoError(t, r.a.VMs().Protect(ctx, "hot", client.Any, v1.Protect{}))
		_, err := r.a.VMs().Act(ctx, "hot", client.Any, v1.ActionStart)
		require.NoError(t, err)
		owner := func(not *servertest.Site) (p pluggedVM) {
			require.Eventually(t, func() bool {
				for _, s := range r.Nodes {
					if v, err := s.Node.VMs.Find("hot"); s != not && err == nil && v.Machine().State() == hv.StateRunning {
						p = pluggedVM{s, t}
					}
				}
				return p.Site != nil
			}, 2*time.Minute, time.Second)
			return p
		}
		p := owner(nil)
		require.Empty(t, p.define("memory: 8M\nvcpus: 2\ndisks: [{ram: 1M}, {volume: tank/x}, {san: west/1}]"))
		require.Equal(t, []int{1, 2, 3}, p.slots())

		// The removal goes with a live migration, and is asked for again.
		require.Len(t, p.define("memory: 8M\nvcpus: 2\ndisks: [{volume: tank/x}, {san: west/1}]"), 1)
		to := "a"
		if p.Site == r.Nodes[0] {
			to = "b"
		}
		require.NoError(t, (&site{p.Site, t}).migrate("hot", to))
		p = owner(p.Site)
		require.Equal(t, []int{1, 2, 3}, p.slots())
		p.consent()
		require.Equal(t, []int{2, 3}, p.slots())
		require.Nil(t, p.get().Next)

		p.Fail()
		require.Equal(t, []int{2, 3}, owner(p.Site).slots(), "after a failover")
	}, "east/1")
}

func TestTheNameOfANICWaitsForTheNextStart(t *testing.T) {
	onFakeClock(t, func(t *testing.T) {
		p := startPlugged(&site{install(t).Add("a"), t}, "memory: 8M\nnics: [{network: lan}]")
		pending := p.define("memory: 8M\nnics: [{network: lan, name: ens192}]")
		require.Len(t, pending, 1)
		require.Contains(t, pending[0].New, "name: ens192")
		require.Len(t, p.define("memory: 8M\nnics: [{network: lan}, {network: lan, name: eno1}]"), 1)
		require.Equal(t, []int{17}, p.slots())
	})
}

func TestASnapshotThatMeetsAHotplugCanBeRepeated(t *testing.T) {
	onFakeClock(t, func(t *testing.T) {
		s := &site{install(t).Add("a"), t}
		p := startPlugged(s, "memory: 8M\ndisks: [{ram: 1M}]")
		take := func(name string, q *snapshot.Quota) error {
			return s.Node.Snapshots.Take(t.Context(), "hot", name, snapshot.Options{Quota: q, Progress: func(uint64) {}})
		}
		require.NoError(t, take("first", nil))

		// The quota is asked after the snapshot is planned, and before it begins.
		plugs := &snapshot.Quota{Own: func(string) bool { return p.define("memory: 8M\ndisks: [{ram: 1M}, {ram: 2M}]") == nil }}
		require.ErrorContains(t, take("second", plugs), "try again")
		require.NoError(t, take("second", nil))
	})
}

func TestAMachineWithoutHotplugSaysSo(t *testing.T) {
	onFakeClock(t, func(t *testing.T) {
		s := &site{install(t).Add("a"), t}
		const head = "name: hot\nmachine: ringo-2\nkernel: talk\nmemory: 8M\n"
		require.NoError(t, s.Node.Editor.Define("hot", []byte(head), ""))
		s.act("hot", "start")
		require.NoError(t, s.As("ann").VMs().SetText(t.Context(), "hot", client.Any, head+"disks: [{ram: 1M}]"))
		require.Contains(t, pluggedVM{s.Site, t}.get().Pending[0].Reason, "ringo-2 has no hot-plug")
	})
}
