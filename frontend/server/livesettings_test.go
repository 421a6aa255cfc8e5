package server_test

import (
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/api/bundle"
)

// liveSetting is a setting that a running VM gets at once.
type liveSetting struct {
	name string
	// values are keys of a definition. A running VM gets them in this order, and then the first
	// again unless it only grows.
	values    []string
	onlyGrows bool
	// effect uses the VM hard, as its guest would, and returns what the setting has done.
	effect func(*tunedVM) any
}

func disksWith(values ...string) (all []string) {
	for _, v := range values {
		all = append(all, "disks: [{ram: 1M, bus: nvme"+v+"}]")
	}
	return all
}

var liveSettings = []liveSetting{
	{name: "cpu-cap", effect: (*tunedVM).cpuShare, values: []string{"", "cpu-cap: 5", "cpu-cap: 10", "cpu-cap: 2"}},
	{name: "cpu-weight", effect: (*tunedVM).cpuShare, values: []string{"", "cpu-weight: 300", "cpu-weight: 900", "cpu-weight: 10"}},
	{name: "cpu-reservation", effect: (*tunedVM).cpuClaim, values: []string{"", "cpu-reservation: 50", "cpu-reservation: 90", "cpu-reservation: 10"}},
	{name: "cpu-pins", effect: (*tunedVM).cpuClaim, values: []string{"", "cpu-pins: 0", "cpu-pins: 1", "cpu-pins: 1\ncpu-reservation: 10"}},
	{name: "vcpus", effect: (*tunedVM).cpuShare, onlyGrows: true, values: []string{"cpu-cap: 5", "cpu-cap: 5\nvcpus: 2", "cpu-cap: 5\nvcpus: 3"}},
	{name: "memory-min", effect: (*tunedVM).memoryShare, values: []string{
		"memory: 64M\nmemory-min: 40M", "memory: 64M\nmemory-min: 48M", "memory: 64M\nmemory-min: 32M",
	}},
	{name: "memory-buffer", effect: (*tunedVM).memoryShare, values: []string{
		dynamicKeys, dynamicKeys + "memory-buffer: 50", dynamicKeys + "memory-buffer: 100", dynamicKeys + "memory-buffer: 0",
	}},
	{name: "memory-weight", effect: (*tunedVM).memoryShare, values: []string{
		dynamicKeys, dynamicKeys + "memory-weight: 300", dynamicKeys + "memory-weight: 900", dynamicKeys + "memory-weight: 10",
	}},
	{name: "iops", effect: (*tunedVM).readTime, values: disksWith("", ", iops: 20", ", iops: 100", ", iops: 5")},
	{name: "rate", effect: (*tunedVM).readTime, values: disksWith("", ", rate: 128K", ", rate: 256K", ", rate: 64K")},
	{name: "burst", effect: (*tunedVM).readTime, values: disksWith(", iops: 10", ", iops: 10, burst: 1s", ", iops: 10, burst: 2s", ", iops: 10, burst: 500ms")},
	{name: "disks", effect: (*tunedVM).cards, values: []string{
		"", "disks: [{ram: 1M, bus: nvme}]", "disks: [{ram: 1M, bus: nvme}, {ram: 2M}, {volume: main/one, iops: 10}]", "disks: [{ram: 2M, slot: 2}]",
	}},
	{name: "nics", effect: (*tunedVM).cards, values: []string{
		"", "nics: [{network: lan}]", "nics: [{network: lan}, {network: lan, model: e1000e, vlan: 7, rate: 1M}]", "nics: [{network: lan}]",
	}},
	{name: "usb", effect: (*tunedVM).usbDevices, values: []string{"", "usb: [{id: '0403:6001'}]", "usb: [{id: '0403:6001'}, {port: '00:14.0/2'}]", "usb: [{port: '00:14.0/2'}]"}},
	{name: "NIC modes", effect: (*tunedVM).forwarded, values: nicsWith(
		"", ", vlan: 7", ", trunk: 5-9", ", extra-macs: any", ", promiscuous: true", ", disconnected: true", ", isolated: true", ", rate: 64K", ", addresses: 192.0.2.7",
	)},
	{name: "network-control", effect: (*tunedVM).priorityOutside, values: nicsWith(", vlan: 7", ", vlan: 7, network-control: true")},
	{name: "network", effect: (*tunedVM).networks, values: []string{"nics: [{network: lan}]", "nics: [{network: near}]"}},
	{name: "firewall", effect: (*tunedVM).filtered, values: append(nicsWith("", ", firewall: [closed]", ", firewall: [closed], connections: 256"),
		nicsWith(", connections: 512")[0]+"\ntags: [closed]")},
	{name: "cdroms", effect: func(p *tunedVM) any { return p.Drive("hot", 0).Label() }, values: []string{
		"cdroms: [{}]", "cdroms: [{volume: main/one}]", "cdroms: [{volume: main/two}]",
	}},
	{name: "on-crash", effect: func(p *tunedVM) any { return p.stateAfter('C') }, values: []string{
		crashKeys, crashKeys + "on-crash: restart", crashKeys + "on-crash: keep",
	}},
	{name: "on-poweroff", effect: func(p *tunedVM) any { return p.stateAfter('Q') }, values: []string{"", "on-poweroff: restart"}},
	{name: "snapshot schedule", effect: (*tunedVM).scheduledSnapshots, values: []string{
		volumeKeys, volumeKeys + "snapshot-every: 5m\nsnapshot-keep: 2", volumeKeys + "snapshot-every: 5m\nsnapshot-keep: 1",
	}},
	{name: "disks in snapshots", effect: (*tunedVM).snapshottedDisks, values: []string{volumeKeys, "disks: [{volume: main/one, snapshot: false}]"}},
	{name: "keys that the node looks up", effect: (*tunedVM).nodeKeys, values: []string{
		"", "tags: [a]\nnotes: b\nfolder: Shop/Web\nautostart: false\nstart-order: 3\nstart-delay: 5s\nshutdown-timeout: 5m\ndelete-protection: true\nkeyboard: de", "tags: [c, d]\nstart-order: 1",
	}},
}

const (
	dynamicKeys = "memory: 64M\nmemory-min: 32M\n"
	crashKeys   = "machine: ringo-2\nvcpus-max:\n" // on which a triple fault is a crash
	volumeKeys  = "disks: [{volume: main/one}]\n"
)

// restartBase is a definition, and restartSettings are changes of it that wait for the next start.
const restartBase = "uuid: 11111111-2222-3333-4444-000000000000\ndisks: [{ram: 1M}]\nnics: [{network: lan, mac: '02:00:00:00:00:01'}]\n"

var restartSettings = []string{
	"memory: 10M", "memory: 64M\nmemory-min: 32M\nmemory-max: 256M\nmemory-group: a", "vcpus-max: 4",
	"memory-hot-add: manual", "watchdog: reset",
	"machine: ringo-2\nvcpus-max:", "uuid: 11111111-2222-3333-4444-555555555555", "os: windows", "hyper-v: true",
	"machine: ringo-4\nignore-msrs: true", "machine: ringo-4\nnested: true",
	"memory: 256M\nkernel:\nfirmware: uefi\nsecure-boot: true\ntpm: true\nboot-order: [disk]",
	"kernel: volume:main/one\ninitrd: talk\ncmdline: quiet", "modules: [{file: talk}]\nboot-protocol: multiboot",
	"console: {scrollback: 8K, device: virtio}", "clock: local\nclock-offset: 1h", "clock-pause: stand-still",
	"cloud-init: {hostname: a}\ncloud-init-slot: 9", "unattend: <unattend/>", "agent: true", "vsock: true", "debug-exit: true",
	"cpuid: {baseline: host, hide: [pni]}", "pci: [{device: card, reset: none, trusted: true}]",
	"disks: [{ram: 2M}]", "disks: [{ram: 1M, bus: nvme}]", "disks: [{ram: 1M, serial: a, on-error: hold}]",
	"disks: [{volume: main/one, format: qcow2, read-only: true}]", "disks: [{image: talk}]", "disks: [{device: sdb}]",
	"disks: [{san: east/1, multi-writer: true}]", "disks: [{backup: offsite/a/20260101T020000Z/0, size: 1M}]",
	"nics: [{network: lan, model: e1000e, name: ens192}]", "smbios-serial: a", "cores-per-socket: 1", "second-serial-port: true", "cdrom-bus: virtio-scsi",
	"disks: [{ram: 1M, bus: virtio-scsi, slot: 1, vendor: a, product: b, wwn: 5000c50015ea71ac}]",
	"nics: [{network: lan, mac: '02:00:00:00:00:07'}]",
	"disks: [{ram: 1M, slot: 5}]\nnics: [{network: lan, slot: 20}]", // last, since the node keeps slots
}

// A setting that is changed while a VM runs has the effect of one that the VM has started with.
func TestLiveSettings(t *testing.T) {
	t.Parallel()
	for _, s := range liveSettings {
		t.Run(s.name, func(t *testing.T) { onFakeClock(t, s.compare) })
	}
}

func (s liveSetting) compare(t *testing.T) {
	p := newTunedVM(t, install(t))
	type outcome struct{ effect, accounts any }
	observe := func() outcome {
		effect := s.effect(p)
		return outcome{effect, p.accounts()}
	}
	want, effects := map[string]outcome{}, map[string]bool{}
	for _, keys := range s.values {
		p.start(keys)
		want[keys] = observe()
		effects[fmt.Sprint(want[keys].effect)] = true
		p.stop()
	}
	require.Len(t, effects, len(want), "each value has another effect: %+v", want)

	history := s.values[1:]
	if !s.onlyGrows {
		history = slices.Repeat(append(slices.Clone(history), s.values[0]), 2)
	}
	p.start(s.values[0])
	p.stop()
	before := p.nodeAccounts()
	p.start(s.values[0])
	observe()
	time.Sleep(time.Minute)
	for _, keys := range history {
		p.change(keys)
		require.Equal(t, want[keys], observe(), "after a change to %q", keys)
	}
	p.stop()
	require.Equal(t, before, p.nodeAccounts())
}

// Each field of a definition is in liveSettings, or is shown to wait for the next start.
func TestEverySettingIsLiveOrWaits(t *testing.T) {
	onFakeClock(t, func(t *testing.T) {
		i := install(t)
		i.NewRack()                                                                     // for a SAN
		p, covered := newTunedVM(t, i), map[string]bool{"Name": true, "Template": true} // a running VM can change neither
		covered["Disks.Share"] = true                                                   // only media have it
		covered["FaultTolerant"], covered["SecondarySite"] = true, true                 // only HA VMs take them
		for _, s := range liveSettings {
			for _, keys := range s.values[1:] {
				changedFields(covered, "", reflect.ValueOf(*p.parse(s.values[0])), reflect.ValueOf(*p.parse(keys)))
			}
		}
		p.start(restartBase)
		running := p.vm().Definition()
		for _, keys := range restartSettings {
			p.change(restartBase)
			p.set(restartBase + keys)
			require.NotEmpty(t, p.get().Pending, keys)
			require.True(t, running.Same(p.vm().Definition()), "%q applies at once, and needs a row in liveSettings", keys)
			changedFields(covered, "", reflect.ValueOf(*running), reflect.ValueOf(*p.vm().Next()))
		}
		missing := allFields("", reflect.TypeFor[bundle.VM]())
		require.Empty(t, slices.DeleteFunc(missing, func(name string) bool { return covered[name] }),
			"these need a row in liveSettings or restartSettings")
	})
}

// hasSettings reports whether a field of a definition consists of several settings.
func hasSettings(f reflect.StructField) bool {
	return f.Type.Kind() == reflect.Struct || f.Name == "Disks" || f.Name == "NICs"
}

func allFields(prefix string, t reflect.Type) (names []string) {
	if t.Kind() == reflect.Slice {
		return append(allFields(prefix, t.Elem()), strings.TrimSuffix(prefix, "."))
	}
	for f := range t.Fields() {
		if f.IsExported() && hasSettings(f) {
			names = append(names, allFields(prefix+f.Name+".", f.Type)...)
		} else if f.IsExported() {
			names = append(names, prefix+f.Name)
		}
	}
	return names
}

// changedFields adds the fields in which two definitions differ, named as by allFields.
func changedFields(to map[string]bool, prefix string, a, b reflect.Value) {
	if a.Kind() == reflect.Slice {
		if a.Len() != b.Len() {
			to[strings.TrimSuffix(prefix, ".")] = true
		} else if a.Len() != 0 {
			changedFields(to, prefix, a.Index(0), b.Index(0))
		}
		return
	}
	for f, x := range a.Fields() {
		switch y := b.FieldByIndex(f.Index); {
		case !f.IsExported():
		case hasSettings(f):
			changedFields(to, prefix+f.Name+".", x, y)
		case !reflect.DeepEqual(x.Interface(), y.Interface()):
			to[prefix+f.Name] = true
		}
	}
}
