package bundle

import (
	"bytes"
	"net/netip"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestDisksAndNetworks(t *testing.T) {
	b, err := Parse(archiveOf(t, `
networks:
  - {name: lan, uplinks: [eth1, eth0], mtu: 9000, bond: lacp, lacp-rate: fast, bond-hash: layer2+3}
  - name: inside
pools:
  - {name: main, device: nvme0n1p2}
vms:
  - name: web
    memory: 512M
    kernel: initrd
    disks:
      - image: initrd
      - {volume: main/web, serial: W1, on-error: hold}
      - {device: sda, format: qcow2, read-only: true}
      - {ram: 1G, iops: 500, rate: 20M, burst: 30s}
    nics:
      - {network: lan, mac: 52-54-00-AB-CD-EF, vlan: 7}
      - {network: inside, addresses: [10.0.0.7, "10.1.2.3/24", "fd00::1"], isolated: true, rate: 10M}
`))
	require.NoError(t, err)
	require.Equal(t, []Network{{Name: "lan", Uplinks: []string{"eth1", "eth0"}, MTU: 9000, Bond: Bond{BondLACP, LACPFast, HashLayer23}}, {Name: "inside", MTU: 1500}}, b.Networks)
	require.Equal(t, []Pool{{Name: "main", Device: "nvme0n1p2"}}, b.Pools)
	v := b.VMs[0]
	require.Equal(t, "ringo-2", v.Machine)
	require.Equal(t, []Disk{
		{Image: "initrd", Format: FormatAuto},
		{Volume: "main/web", Serial: "W1", Format: FormatAuto, OnError: ErrorHold},
		{Device: "sda", Format: FormatQcow2, ReadOnly: true},
		{RAM: 1 << 30, Format: FormatAuto, IOPS: 500, Rate: 20 << 20, Burst: 30 * time.Second},
	}, v.Disks)
	require.Equal(t, []NIC{{Network: "lan", MAC: "52:54:00:ab:cd:ef", VLAN: 7}, {
		Network: "inside", Isolated: true, Rate: 10 << 20, Addresses: []netip.Prefix{
			netip.MustParsePrefix("10.0.0.7/32"), netip.MustParsePrefix("10.1.2.0/24"), netip.MustParsePrefix("fd00::1/128"),
		},
	}}, v.NICs)
}

func TestProblemsOfDisksAndNetworks(t *testing.T) {
	const net = "networks: [{name: n}]\n"
	for _, c := range []struct {
		name, config, want string
		is                 error
	}{
		{"no source", vmWith("disks: [{serial: a}]"), "ringo.yaml:5: vms[0].disks[0]: missing key: a disk needs one of image, device, volume, san, ram", ErrMissing},
		{"two sources", vmWith("disks: [{ram: 1M, image: initrd}]"), "found image and ram; a disk has only one", ErrValue},
		{"no IOPS", vmWith("disks: [{ram: 1M, iops: 0}]"), "ringo.yaml:5: vms[0].disks[0].iops: bad value: found 0, expected a number from 1 to", ErrValue},
		{"rate without a unit", vmWith("disks: [{ram: 1M, rate: 100}]"), "ringo.yaml:5: vms[0].disks[0].rate: bad value", ErrValue},
		{"short burst", vmWith("disks: [{ram: 1M, iops: 9, burst: 0s}]"), "from 100ms to 1h", ErrValue},
		{"burst alone", vmWith("disks: [{ram: 1M, burst: 1s}]"), "ringo.yaml:5: vms[0].disks[0]: missing key: burst needs a limit", ErrMissing},
		{"image absent", vmWith("disks: [{image: x.qcow2}]"), `vms[0].disks[0].image: no such file in the bundle: "x.qcow2"`, ErrNoFile},
		{"volume without pool", vmWith("disks: [{volume: web}]"), `found "web", expected a volume as POOL/NAME`, ErrValue},
		{"unknown pool", vmWith("disks: [{volume: a/web}]"), `ringo.yaml:5: vms[0].disks: bad value: the volume "a/web" is in the unknown pool "a"`, ErrValue},
		{"unknown network", vmWith("nics: [{network: lan}]"), `ringo.yaml:5: vms[0].nics: bad value: networks defines no network "lan"`, ErrValue},
		{"card without network", net + vmWith("nics: [{vlan: 1}]"), "a NIC needs network", ErrMissing},
		{"group address", net + vmWith("nics: [{network: n, mac: 01:00:5e:00:00:01}]"), "expected the MAC address of one NIC", ErrValue},
		{"address twice", net + vmWith("nics: [{network: n, mac: 02:00:00:00:00:01}, {network: n, mac: 0200.0000.0001}]"), "VM a has the address 02:00:00:00:00:01 too", ErrDuplicate},
		{"no address", net + vmWith("nics: [{network: n, addresses: [10.0.0.256]}]"), `nics[0].addresses[0]: bad value: found "10.0.0.256", expected an IP address`, ErrValue},
		{"old machine", net + vmWith("machine: ringo-1\n  nics: [{network: n}]"), "ringo-1 has no disks, NICs, virtio console or vsock; use ringo-2", ErrValue},
		{"network twice", "networks: [{name: n}, {name: n}]", "networks[1].name: given twice", ErrDuplicate},
		{"nameless network", "networks: [{mtu: 1500}]", "networks[0].name: missing key", ErrMissing},
		{"odd sector", "pools: [{name: a, device: sda, sector: 520}]", `pools[0].sector: bad value: found "520", expected one of disk, 512`, ErrValue},
		{"pool on nothing", "pools: [{name: a}]", "pools[0].device: missing key: it needs name and device", ErrMissing},
		{"static bond", "networks: [{name: n, bond: balance-xor}]", `networks[0].bond: bad value: found "balance-xor", expected one of active-backup, lacp`, ErrValue},
		{"bond of nothing", "networks: [{name: n, bond: lacp}]", "networks[0].bond: bad value: LACP needs NICs", ErrValue},
		{"rate without LACP", "networks: [{name: n, lacp-rate: fast}]", "networks[0].lacp-rate: bad value: it is only for LACP", ErrValue},
		{"hash without LACP", "networks: [{name: n, bond: active-backup, bond-hash: layer2}]", "networks[0].bond-hash: bad value: it is only for a port channel", ErrValue},
		{"jumbo", "networks: [{name: n, mtu: 64000}]", "expected a number from 1280 to 9000", ErrValue},
	} {
		t.Run(c.name, func(t *testing.T) {
			_, err := Parse(archiveOf(t, c.config))
			require.ErrorContains(t, err, c.want)
			require.ErrorIs(t, err, c.is)
		})
	}
}

func TestVirtioConsole(t *testing.T) {
	b, err := Parse(archiveOf(t, vmWith("console: {device: virtio}")))
	require.NoError(t, err)
	require.Equal(t, "ringo-2", b.VMs[0].Machine)
	require.Equal(t, ConsoleVirtio, b.VMs[0].Console.Device)
}

func TestMakeTakesImages(t *testing.T) {
	var out bytes.Buffer
	read := func(name string) ([]byte, error) { return []byte("content of " + name), nil }
	require.NoError(t, Make(&out, []byte(vmWith("disks: [{image: root.qcow2}]")), read))
	b, err := Parse(out.Bytes())
	require.NoError(t, err)
	data, ok := b.File("root.qcow2")
	require.True(t, ok)
	require.Equal(t, "content of root.qcow2", string(data))
}
