package define

import (
	"bytes"
	"encoding/json"
	"fmt"
	"maps"
	"net/netip"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/api/bundle"
	v1 "ringo/api/v1"
	"ringo/control/vm/vms"
)

// leaves returns the exported scalar fields below v by their paths. It gives each empty list one
// element, and each nil pointer a value.
func leaves(v reflect.Value, path string, all map[string]reflect.Value) map[string]reflect.Value {
	switch {
	case v.Kind() == reflect.Struct && v.Type().PkgPath() != "net/netip" && v.Type() != reflect.TypeFor[bundle.VLANRange]() && v.Type() != reflect.TypeFor[bundle.NICAddress]():
		for f, field := range v.Fields() {
			if f.IsExported() {
				leaves(field, path+"."+f.Name, all)
			}
		}
	case v.Kind() == reflect.Slice:
		if v.Len() == 0 {
			v.Set(reflect.MakeSlice(v.Type(), 1, 1))
		}
		leaves(v.Index(0), path, all)
	case v.Kind() == reflect.Pointer:
		if v.IsNil() {
			v.Set(reflect.New(v.Type().Elem()))
		}
		leaves(v.Elem(), path, all)
	default:
		all[path] = v
	}
	return all
}

// changed gives a scalar another value.
func changed(t *testing.T, v reflect.Value) {
	switch {
	case v.Type() == reflect.TypeFor[netip.Addr]():
		v.Set(reflect.ValueOf(netip.MustParseAddr("192.0.2.1")))
	case v.Type() == reflect.TypeFor[netip.Prefix]():
		v.Set(reflect.ValueOf(netip.MustParsePrefix("192.0.2.1/24")))
	case v.Type() == reflect.TypeFor[bundle.VLANRange]():
		v.Set(reflect.ValueOf(bundle.VLANRange{First: 1, Last: 2}))
	case v.Type() == reflect.TypeFor[bundle.NICAddress]():
		v.Set(reflect.ValueOf(bundle.NICAddress{NIC: 1}))
	case v.Kind() == reflect.Bool:
		v.SetBool(!v.Bool())
	case v.Kind() == reflect.String:
		v.SetString(v.String() + "x")
	case v.CanInt():
		v.SetInt(v.Int() + 7)
	case v.CanUint():
		v.SetUint(v.Uint() + 7)
	default:
		t.Fatalf("the test cannot change a %s", v.Type())
	}
}

// Each setting of bundle.VM changes exactly one field of v1.Definition, and each field has such a
// setting. TestDefinitionRoundTrip covers the way back.
func TestEachSettingIsInTheAPI(t *testing.T) {
	converted := func(path string) map[string]reflect.Value {
		d := bundle.VM{SnapshotEvery: 1} // snapshot-keep is left out without it
		if field, ok := leaves(reflect.ValueOf(&d).Elem(), "", map[string]reflect.Value{})[path]; ok {
			changed(t, field)
		}
		x := vms.Definition(&d)
		if x.Disks[0].Snapshot == nil { // its default
			x.Disks[0].Snapshot = new(true)
		}
		return leaves(reflect.ValueOf(&x).Elem(), "", map[string]reflect.Value{})
	}
	base, from := converted(""), map[string]string{}
	for setting := range leaves(reflect.ValueOf(&bundle.VM{}).Elem(), "", map[string]reflect.Value{}) {
		if setting == ".Disks.Share" { // only the Disk that stands for a medium has it
			continue
		}
		var changed []string
		for field, value := range converted(setting) {
			if !value.Equal(base[field]) {
				changed = append(changed, field)
			}
		}
		require.Len(t, changed, 1, "the fields of v1.Definition that show bundle.VM%s", setting)
		require.Empty(t, from[changed[0]], "v1.Definition%s also shows bundle.VM%s", changed[0], setting)
		from[changed[0]] = setting
	}
	for field := range leaves(reflect.ValueOf(&v1.Definition{}).Elem(), "", map[string]reflect.Value{}) {
		require.Contains(t, from, field, "no setting of bundle.VM is shown in this field of v1.Definition")
	}
}

// everySetting has valid definitions that use each field of v1.Definition, unless plainExamples does.
const everySetting = `
node: {pci: [{name: gpu, address: "03:00.0"}]}
networks: [{name: lan}]
firewall-groups: [{name: web}]
pools: [{name: main, device: nvme0}]
shares: [{name: nas, url: "nfs://nas/isos"}]
san: [{name: array, portals: [192.0.2.9], target: "iqn.2020-01.com.example:array"}]
vms:
- {name: lab, memory: 64M, kernel: file, machine: ringo-4, nested: true}
- name: direct
  tags: [a]
  notes: "two\nlines"
  folder: Shop/Web
  machine: ringo-3
  uuid: 01234567-89ab-cdef-0123-456789abcdef
  smbios-serial: VMware-56 4d
  memory: 64M
  memory-min: 32M
  memory-max: 128M
  memory-buffer: 5%
  memory-weight: 7
  memory-group: g
  vcpus: 2
  vcpus-max: 3
  watchdog: nmi
  memory-hot-add: manual
  cpu-weight: 7
  cpu-cap: 50%
  cores-per-socket: 1
  cpu-reservation: 50
  cpu-pins: 3,0-1
  second-serial-port: true
  kernel: file
  initrd: file
  cmdline: "a: b"
  modules: [{file: file, cmdline: c}]
  boot-protocol: pvh
  start-order: 7
  start-delay: 1.1s
  on-crash: keep
  on-poweroff: restart
  console: {scrollback: 8K, device: virtio}
  clock-pause: stand-still
  agent: true
  vsock: true
  cpuid: {baseline: x86-64-v2, hide: [pni]}
  debug-exit: true
  disks:
  - {image: file, format: raw, read-only: true, slot: 5}
  - {device: nvme1, bus: sata, serial: "007", on-error: hold}
  - {ram: 1M, bus: virtio-scsi, scsi-id: "2:1", vendor: QEMU, product: QEMU HARDDISK, wwn: "5000000000000001"}
  - {volume: main/a, iops: 100, rate: 1M, burst: 3s}
  - {san: array/1, multi-writer: true, snapshot: false}
  - {ram: 1M}
  - {backup: offsite/a/20260101T020000Z/0, size: 1M, sector: 4096}
  cdroms: [{image: file}, {device: nvme2}, {volume: main/b}, {san: array/2}]
  cdrom-bus: virtio-scsi
  nics: [{network: lan, slot: 20, model: e1000e, name: ens192, mac: "02:00:00:00:00:01", vlan: 5, addresses: [192.0.2.0/24], isolated: true, rate: 1M,
    trunk: [10, 20-29], extra-macs: ["00:00:5e:00:01:07"], promiscuous: true, disconnected: true, firewall: [web], connections: 512}]
  cloud-init-slot: 9
  cloud-init:
    instance-name: i
    hostname: h
    user: ann
    ssh-keys: [ssh-ed25519 AAAAB3 ann]
    password: $6$salt$IxDD3jeSOb5eB1CX5LBsqZFVkJdido3OUILO5Ifz5iwMuTS4XMS130MTSuDDl3aCI6WouIL9AjRbLCelDCy.g.
    address: [192.0.2.2/24]
    gateway: [192.0.2.1]
    dns: [192.0.2.1]
- name: router
  memory: 64M
  firmware: bios
  unattend: <unattend/>
  fault-tolerant: true
  secondary-site: west
  nics: [{network: lan}, {network: lan}]
  cloud-init: {search: [example.org], nic-addresses: [1=192.0.2.3/24, 1=dhcp]}
- name: windows
  template: true
  delete-protection: true
  keyboard: "no"
  shutdown-timeout: 5m
  os: windows
  memory: 64M
  secure-boot: true
  tpm: true
  boot-order: [cdrom]
  clock-offset: -5h
  autostart: false
  snapshot-every: 1h
  snapshot-keep: 3
  pci: [{device: gpu, reset: none, trusted: true}]
  usb: [{id: "0403:6001", port: "0000:00:14.0/3"}]
  cdroms: [{}, {share: nas/a.iso}]
  cloud-init: {user-data: "#cloud-config", meta-data: "a: b", network-config: "version: 2"}
- name: windows-without-defaults
  os: windows
  memory: 64M
  hyper-v: false
  machine: ringo-4
  firmware: bios
  clock: utc
  cloud-init: {user-data-file: file, meta-data-file: file, network-config-file: file}
`

// A definition that the API returns can be sent back, and defines the same VM.
func TestDefinitionRoundTrip(t *testing.T) {
	var archive bytes.Buffer
	require.NoError(t, bundle.Write(&archive, []bundle.File{{Name: bundle.ConfigName, Data: []byte(everySetting)}, {Name: "file", Data: []byte("x")}}))
	b, err := bundle.Parse(archive.Bytes())
	require.NoError(t, err)
	unused := leaves(reflect.ValueOf(&v1.Definition{}).Elem(), "", map[string]reflect.Value{})
	for _, want := range slices.Concat(b.VMs, plainExamples(b)) {
		d := vms.Definition(&want)
		raw, err := json.Marshal(d)
		require.NoError(t, err)
		text, err := toYAML(&d, raw)
		require.NoError(t, err)
		got, err := b.ParseVM(text)
		require.NoError(t, err)
		require.Equal(t, d, vms.Definition(got))
		require.True(t, got.Same(&want), want.Name)
		deleteUsed(unused, reflect.ValueOf(d), "")
	}
	require.Empty(t, slices.Sorted(maps.Keys(unused)), "add these to everySetting")
}

// plainExamples returns a VM for each key that takes a single value, and needs no other key.
func plainExamples(b *bundle.Bundle) (all []bundle.VM) {
	for _, s := range bundle.Settings() {
		var value any
		switch s.Kind {
		case bundle.KindBool:
			value = true
		case bundle.KindNumber, bundle.KindSize:
			value = s.Max
		case bundle.KindDuration:
			value = time.Duration(s.Max)
		case bundle.KindChoice:
			value = s.Choices[len(s.Choices)-1]
		case bundle.KindName:
			value = "a"
		default:
			continue
		}
		entry := fmt.Sprintf("%s: %v", s.Path, value)
		if inner, ok := strings.CutPrefix(entry, "disks."); ok {
			entry = "disks: [{ram: 1M, " + inner + "}]"
		} else if inner, ok := strings.CutPrefix(entry, "nics."); ok {
			entry = "nics: [{network: lan, " + inner + "}]"
		}
		if v, err := b.ParseVM([]byte("name: plain\nmemory: 64M\nkernel: file\n" + entry)); err == nil {
			all = append(all, *v)
		}
	}
	return all
}

// deleteUsed removes the paths of the fields below v that are not zero.
func deleteUsed(paths map[string]reflect.Value, v reflect.Value, path string) {
	switch {
	case v.IsZero():
	case v.Kind() == reflect.Struct:
		for f, field := range v.Fields() {
			deleteUsed(paths, field, path+"."+f.Name)
		}
	case v.Kind() == reflect.Slice:
		for _, element := range v.Seq2() {
			deleteUsed(paths, element, path)
		}
	case v.Kind() == reflect.Pointer && v.Elem().Kind() != reflect.Bool: // an explicit false counts
		deleteUsed(paths, v.Elem(), path)
	default:
		delete(paths, path)
	}
}
