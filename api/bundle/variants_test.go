package bundle

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"regexp"
	"strings"
	"testing"
	"unicode/utf16"

	"github.com/stretchr/testify/require"
)

// everyKey has each key of the schema once.
const everyKey = `# The node and its machines.
node:
  name: node-a
  loglevel: debug
  onpanic: reboot
  gomaxprocs: 3
  state: sdb
  console:
    login: true
    escape: "^A"
  ntp: [pool.ntp.org, 192.168.1.1]
  syslog: tcp://192.168.1.9
  ups:
    server: 192.168.1.9
    name: rack
    below: 8m
    scope: node
  lldp: false
  resync-rate: 200M
  drivers: main/drivers
  site: east
  swap:
    volume: main/swap
    size: 8G
  memory-unbacked: 1G
  pci:
    - name: gpu
      address: 03:00.0
      id: 10de:2204

networks:
  - name: lan
    uplinks: [eth0, eth1]
    mtu: 9000
    bond: lacp
    lacp-rate: fast
    bond-hash: layer2+3
    addresses: [dhcp, 192.168.1.5/24]
    gateway: 192.168.1.1
    dns: [192.168.1.1, 192.168.1.2]
    vlan: 5
    roles: [management, guests]

pools:
  - name: main
    device: nvme0n1p2
    sector: 512

san:
  - name: array
    portals: [10.1.0.2, "10.1.1.2:3261"]
    target: iqn.2026-01.org.example:disks
    initiator: iqn.2026-01.org.example:node1
    user: node1
    secret: ours
    target-user: disks
    site: west
    target-secret: its own
    digests: no
    sessions: 2
  - name: fabric
    wwpns: [50:06:01:60:3e:a0:12:34, 5006016800000001]

backup-targets:
  - name: offsite
    url: s3://s3.example.org/backups
    secret: s3
    lock: 30d

backup-jobs:
  - target: offsite
    at: "02:00"
    keep-daily: 7

alerts:
  - name: ops
    mail: smtp.example.org
    from: ringo@example.org
    to: [ops@example.org]

logins:
  - name: sso
    oidc: https://id.example.org
    client: ringo
    groups:
      - name: ops
        role: operate

vms:
  - name: web
    machine: ringo-2
    memory: 512M
    memory-min: 128M
    memory-max: 2G
    memory-buffer: 30
    memory-weight: 50
    memory-group: shop
    vcpus: 2
    cpu-weight: 200
    cpu-cap: 150
    kernel: boot/vmlinuz
    initrd: initrd
    cmdline: console=ttyS0 quiet -- single
    modules:
      - file: boot/vmlinuz
        cmdline: first
    boot-protocol: linux
    autostart: false
    start-order: 10
    start-delay: 2s
    tags: [shop, prod]
    notes: shop
    on-crash: keep
    on-poweroff: restart
    console:
      scrollback: 64K
      device: virtio
    clock: utc
    clock-pause: stand-still
    cpuid:
      baseline: x86-64-v3
      hide: [avx512f, x2apic]
    debug-exit: true
    vsock: true
    disks:
      - image: initrd
        format: raw
        read-only: true
      - volume: main/web
        serial: W1
        on-error: hold
      - device: sda
        iops: 500
        rate: 20M
        burst: 30s
      - san: array/1
        multi-writer: true
      - ram: 1G
      - backup: offsite/web/20260301T020000Z/0
        size: 8G
        sector: 4096
    nics:
      - network: lan
        mac: 52:54:00:12:34:56
        vlan: 7
        addresses: [10.0.0.7, 10.1.2.0/24]
        isolated: true
        trunk: [10, 20-29]
        extra-macs: [00:00:5e:00:01:07]
        promiscuous: true
        disconnected: true
        rate: 10M
    cloud-init:
      instance-name: shop
      user: ann
      hostname: web
      ssh-keys: [ssh-ed25519 AAAAC3 ann@pc]
      password: $6$salt$hash
      address: 10.0.0.7/24
      gateway: 10.0.0.1
      dns: [10.0.0.1, 10.0.0.2]
  - name: texts
    snapshot-every: 1h
    snapshot-keep: 24
    memory: 4M
    kernel: initrd
    cloud-init:
      user-data: "#cloud-config\npackages: [nginx]\n"
      meta-data: "instance-id: a"
      network-config: "version: 2"
  - name: files
    memory: 4M
    kernel: initrd
    cloud-init:
      user-data-file: initrd
      meta-data-file: initrd
      network-config-file: initrd
  - name: plugged
    memory: 4M
    kernel: initrd
    vcpus-max: 4
    agent: true
    disks:
      - ram: 1M
        slot: 5
    cloud-init-slot: 1
    cloud-init:
      hostname: plugged
  - name: desk
    uuid: 6f1c0e52-8d3b-4a7e-9c41-2b5d7e90a3f8
    os: windows
    memory: 4M
    firmware: uefi
    secure-boot: true
    tpm: true
    boot-order: [cdrom0, disk]
    clock-offset: 2h
    hyper-v: false
    ignore-msrs: true
    disks:
      - ram: 2G
        bus: sata
    cdroms:
      - volume: main/setup
    pci:
      - device: gpu
        trusted: true
    nics:
      - network: lan
        model: virtio
`

func TestEveryKeyIsThere(t *testing.T) {
	for _, names := range []string{
		names(topKeys), names(nodeKeys), names(nodeConsoleKeys), names(vmKeys), names(vmConsoleKeys), names(cpuidKeys), names(cloudInitKeys),
		names(moduleKeys), names(diskKeys), names(nicKeys), names(networkKeys), names(poolKeys), names(sanKeys),
	} {
		for _, k := range strings.Split(names, ", ") {
			require.Regexp(t, `(?m)^[ -]*`+k+":", everyKey)
		}
	}
}

// utf16As saves a text in UTF-16.
func utf16As(order binary.AppendByteOrder, mark string) func(string) string {
	return func(s string) string {
		var out []byte
		for _, u := range utf16.Encode([]rune(mark + s)) {
			out = order.AppendUint16(out, u)
		}
		return string(out)
	}
}

// swap replaces the first place of a text, which must be there.
func swap(from, to string) func(string) string {
	return func(s string) string {
		if !strings.Contains(s, from) {
			panic("the sample has no " + from)
		}
		return strings.Replace(s, from, to, 1)
	}
}

// each replaces all places of a pattern.
func each(pattern, with string) func(string) string {
	return func(s string) string { return regexp.MustCompile(pattern).ReplaceAllString(s, with) }
}

// TestSavedInOtherForms: what editors, web pages and people make of a ringo.yaml means
// the same.
func TestSavedInOtherForms(t *testing.T) {
	want, err := Parse(archiveOf(t, everyKey))
	require.NoError(t, err)
	for name, change := range map[string]func(string) string{
		"byte-order mark":           func(s string) string { return "\uFEFF" + s },
		"UTF-16":                    utf16As(binary.LittleEndian, "\uFEFF"),
		"UTF-16, big-endian":        utf16As(binary.BigEndian, "\uFEFF"),
		"UTF-16 without a mark":     utf16As(binary.LittleEndian, ""),
		"big-endian without a mark": utf16As(binary.BigEndian, ""),
		"lines of Windows":          each("\n", "\r\n"),
		"lines of an old Mac":       each("\n", "\r"),
		"no last line end":          strings.TrimSpace,
		"spaces at line ends":       each("\n", " \t\n"),
		"version of YAML":           func(s string) string { return "%YAML 1.2\n---\n" + s },
		"version after a comment":   func(s string) string { return "# x\n\n%YAML 1.1\n---\n" + s + "...\n" },
		"version, marked and saved": func(s string) string { return "\uFEFF%YAML 1.2\r\n---\r\n" + s },
		"booleans in capitals":      func(s string) string { return strings.NewReplacer("true", "TRUE", "false", "False").Replace(s) },
		"yes and no":                func(s string) string { return strings.NewReplacer("true", "yes", "false", "No").Replace(s) },
		"on and off":                func(s string) string { return strings.NewReplacer("true", "On", "false", "off").Replace(s) },
		"y and n":                   func(s string) string { return strings.NewReplacer("true", "y", "false", "N").Replace(s) },
		"quoted values":             each(`: (\w+)\n`, `: "$1"`+"\n"),
		"words in capitals": func(s string) string {
			return strings.NewReplacer("debug\n", "DEBUG\n", ": linux", ": Linux").Replace(s)
		},
		"MB":                       swap("512M", "512 MB"),
		"MiB":                      swap("512M", "512MiB"),
		"a fraction":               swap("512M", "0.5 GiB"),
		"percent":                  swap("150", "150 %"),
		"seconds":                  swap("2s", "2 seconds"),
		"name of the key":          swap(`"^A"`, "Ctrl-A"),
		"keys with dots":           swap("console:\n      scrollback: 64K\n      device: virtio", "console.scrollback: 64K\n    console.device: virtio"),
		"both forms":               swap("console:\n      scrollback: 64K\n      device: virtio", "console.scrollback: 64K\n    console:\n      device: virtio"),
		"a list in a line":         swap("[eth0, eth1]", "eth0, eth1"),
		"folded command line":      swap("console=ttyS0 quiet -- single", ">\n      console=ttyS0 quiet\n      -- single"),
		"command line in lines":    swap("console=ttyS0 quiet -- single", "|\n      console=ttyS0 quiet\n      -- single"),
		"command line with a tab":  swap("ttyS0 quiet", "ttyS0\tquiet"),
		"no-break space at an end": swap("512M", "512M\u00a0"),
		"a name in curly quotes":   swap("name: web", "name: “web”"),
		"pretty command line":      swap("console=ttyS0 quiet -- single", "“console=ttyS0\u00a0quiet — single”"),
		"pretty, as in French":     swap("console=ttyS0 quiet -- single", "« console=ttyS0 \u200bquiet – single »"),
		"pretty, as in German":     swap("console=ttyS0 quiet -- single", "„console=ttyS0 quiet -- single“"),
	} {
		t.Run(name, func(t *testing.T) {
			changed := change(everyKey)
			require.NotEqual(t, everyKey, changed)
			got, err := Parse(archiveOf(t, changed))
			require.NoError(t, err)
			require.Equal(t, strings.HasPrefix(name, "pretty"), len(got.Notes) == len(want.Notes)+1, got.Notes)
			require.Equal(t, plain(want), plain(got))
		})
	}
}

// plain is a bundle without its text and the lines in it.
func plain(b *Bundle) Bundle {
	p := Bundle{Node: b.Node, Networks: b.Networks, Pools: b.Pools}
	for _, v := range b.VMs {
		v.at = position{}
		p.VMs = append(p.VMs, v)
	}
	return p
}

// TestKeysWithoutValues: what has nothing in it yet is empty.
func TestKeysWithoutValues(t *testing.T) {
	b, err := Parse(archiveOf(t, "node:\nnetworks:\npools: ~\nvms:\n"))
	require.NoError(t, err)
	require.Equal(t, Bundle{Node: defaultNode()}, plain(b))
	b, err = Parse(archiveOf(t, vmWith("cmdline:\n  disks:\n  nics:\n  console:\n  cpuid:")))
	require.NoError(t, err)
	without, err := Parse(archiveOf(t, vmWith("")))
	require.NoError(t, err)
	require.Equal(t, plain(without), plain(b))
}

// place is a text of everyKey in a message, for the number of its line.
var place = regexp.MustCompile(`<[a-z: -]+>`)

func lineOf(text string) string {
	before, _, _ := strings.Cut(everyKey, strings.Trim(text, "<>"))
	return fmt.Sprint(strings.Count(before, "\n") + 1)
}

// TestFormsThatAreRefused: the message names the place, what stands there and the cure.
func TestFormsThatAreRefused(t *testing.T) {
	windows := func(s string) string {
		return string(bytes.ReplaceAll([]byte(swap("machines", "Größe")(s)), []byte("ö"), []byte{0xF6}))
	}
	for _, c := range []struct {
		name   string
		change func(string) string
		want   string
	}{
		{"Windows-1252", windows, "ringo.yaml:1: not valid YAML: column 22 has the byte 0xf6, which is not UTF-8 (in Windows-1252 it is ö); save the file as UTF-8"},
		{"its curly quotes", swap("console=ttyS0", "\x93console=ttyS0"), "ringo.yaml:<cmdline>: not valid YAML: column 14 has the byte 0x93, which is not UTF-8 (in Windows-1252 it is “)"},
		{"zero bytes at the end", func(s string) string { return s + "\x00" }, "column 1 has a zero byte"},
		{"end mark of DOS", func(s string) string { return s + "\x1A" }, "column 1 has the control character U+001A; take it out"},
		{"tab", swap("    memory", "\tmemory"), "ringo.yaml:<memory:>: not valid YAML: the key is indented with a tab; indent with spaces"},
		{"tab after spaces", swap("    memory", "  \tmemory"), "ringo.yaml:<memory:>: not valid YAML: the key is indented with a tab"},
		{"no-break space after a key", swap("memory: ", "memory:\u00a0"), "ringo.yaml:<memory:>: not valid YAML: column 12 is a no-break space, U+00A0; write an ordinary space"},
		{"no-break space before it", swap("    memory", "\u00a0   memory"), "ringo.yaml:<memory:>: not valid YAML: column 1 is a no-break space"},
		{"full-width colon", swap("memory: ", "memory： "), "ringo.yaml:<memory:>: not valid YAML: column 11 is a full-width character, U+FF1A; write :"},
		{"dash of a word processor", swap("- name: web", "– name: web"), "ringo.yaml:<- name: web>: not valid YAML: column 3 is a dash, U+2013; write -"},
		{"code fence", func(s string) string { return "```yaml\n" + s + "```\n" }, "ringo.yaml:1: not valid YAML: leave out the marks around the text"},
		{"no space after the colon", swap("memory: ", "memory:"), "ringo.yaml:<memory:>: not valid YAML: write a space after the colon"},
		{"no space after -", swap("- name: web", "-name: web"), "ringo.yaml:<- name: web>: not valid YAML: write a space after the -"},
		{"equals sign", swap("memory: ", "memory = "), "ringo.yaml:<memory:>: not valid YAML: write a colon and a space after the key"},
		{"colon in a value", swap("quiet --", "title=a: b"), "ringo.yaml:<cmdline>: not valid YAML: put the value in quotes"},
		{"backslash in quotes", swap("boot/vmlinuz", `"boot\usr"`), `ringo.yaml:<kernel:>: not valid YAML: in double quotes a \ begins a control character`},
		{"keys out of line", swap("    vcpus", "     vcpus"), "ringo.yaml:<vcpus>: not valid YAML: look at the quotes"},
		{"quote without end", swap("debug\n", "\"debug\n"), "ringo.yaml:10: not valid YAML"},
		{"second document", func(s string) string { return s + "---\n" }, "not valid YAML: yaml: expected single document, found multiple; leave only one"},
		{"comma", swap("512M", "0,5G"), `ringo.yaml:<memory:>: vms[0].memory: bad value: found "0,5G", expected a size: a number without a comma`},
		{"thousands", swap("512M", "1.024G"), "since three can mean thousands"},
		{"no unit", swap("512M", "512"), `found "512", which is a number of bytes, expected 2M to 64T`},
		{"full-width value", swap("debug\n", "ｄｅｂｕｇ\n"), "ringo.yaml:4: node.loglevel: bad value: found \"ｄｅｂｕｇ\" (character 1 is a full-width character, U+FF44), expected one of debug"},
		{"key in capitals", swap("memory:", "Memory:"), "vms[0].Memory: unknown key: write memory; expected one of"},
		{"key with underscore", swap("cpu-cap", "cpu_cap"), "write cpu-cap; "},
		{"invisible character in a key", swap("memory", "\u200bmemory"), "character 1 is invisible, U+200B; write memory"},
		{"value left out", swap(" 512M", ""), "ringo.yaml:<memory:>: vms[0].memory: wrong type: found nothing, expected a size such as 256M, or no such key"},
		{"twice, in both forms", swap("cpuid:", "cpuid.hide: avx\n    cpuid:"), ": vms[0].cpuid.hide: given twice: the first time is in line <cpuid:>"},
		{"file in capitals", swap("boot/vmlinuz", "boot/VMLINUZ"), `ringo.yaml:<kernel:>: vms[0].kernel: no such file in the bundle: "boot/VMLINUZ"; there is "boot/vmlinuz"`},
		{"path of Windows", swap("boot/vmlinuz", `boot\vmlinuz`), `"boot\\vmlinuz"; there is "boot/vmlinuz"`},
		{"file in curly quotes", swap("boot/vmlinuz", "“boot/vmlinuz”"), `"“boot/vmlinuz”" (character 1 is a curly quote, U+201C); there is "boot/vmlinuz"`},
		{"empty file", func(string) string { return " \r\n" }, "ringo.yaml: not valid YAML: it is empty; expected the keys node and vms"},
	} {
		t.Run(c.name, func(t *testing.T) {
			_, err := Parse(archiveOf(t, c.change(everyKey)))
			require.ErrorContains(t, err, place.ReplaceAllStringFunc(c.want, lineOf))
		})
	}
}

func TestCommandLineInQuotesStays(t *testing.T) {
	for _, quoted := range []string{`'root=LABEL=a–b'`, `"root=LABEL=a–b"`} {
		b, err := Parse(archiveOf(t, vmWith("cmdline: "+quoted)))
		require.NoError(t, err)
		require.Equal(t, "root=LABEL=a–b", b.VMs[0].Cmdline)
		require.EqualError(t, b.Notes, "ringo.yaml:5: vms[0].cmdline: note: character 13 is a dash, U+2013; the kernel gets it so, because the command line is in quotes")
	}
	b, err := Parse(archiveOf(t, vmWith("cmdline: root=LABEL=Größe  x='“a b”'")))
	require.NoError(t, err)
	require.Equal(t, `root=LABEL=Größe x='"a b"'`, b.VMs[0].Cmdline)
	require.ErrorContains(t, b.Notes, `character 22 is a curly quote, U+201C; the kernel gets "root=LABEL=Größe x='\"a b\"'". To keep such characters, put the command line in straight quotes`)
}
