package bundle

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// everyKey has the keys of the schema, for tests of their spellings.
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
    below-charge: 40
    after: 5m
    scope: node
  lldp: false
  resync-rate: 200M
  migration-rate: 500M
  banner: For authorized use only.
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
  - name: dmz
    on: lan
    vlan: 40
  - name: lan
    uplinks: [eth0, eth1]
    mtu: 9000
    bond: lacp
    lacp-rate: fast
    bond-hash: layer2+3
    addresses: [dhcp, 192.168.1.5/24]
    routes: [10.8.0.0/16 via 192.168.1.2]
    allowed-sources: [192.168.1.0/28]
    gateway: 192.168.1.1
    dns: [192.168.1.1, 192.168.1.2]
    vlan: 5
    roles: [management, guests]
  - name: office
    uplinks: [eth2]
    addresses: [192.168.2.5/24]
    node-vlan: 6
    former-names: [branch]
  - name: lab
    nat: 192.168.50.0/24
    nat-via: lan
    forwards: [tcp/2222=192.168.50.10:22]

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

shares:
  - name: nas
    url: smb://ann@nas/isos
    secret: hers
    library: false
    site: west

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
    parameters: [prompt=consent]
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
    folder: Shop/Web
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
        snapshot: false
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
        network-control: true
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
      search: example.org
  - name: router
    memory: 4M
    kernel: initrd
    nics: [{network: lan}, {network: lan}]
    cloud-init:
      nic-addresses: [1=10.0.1.7/24]
  - name: texts
    template: true
    snapshot-every: 1h
    snapshot-keep: 24
    shutdown-timeout: 10m
    delete-protection: true
    fault-tolerant: true
    secondary-site: west
    keyboard: de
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
    cores-per-socket: 1
    cpu-reservation: 50
    cpu-pins: 1
    second-serial-port: true
    watchdog: reset
    memory-hot-add: manual
    agent: true
    disks:
      - ram: 1M
        slot: 5
        bus: virtio-scsi
        scsi-id: "2:1"
        vendor: QEMU
        product: QEMU HARDDISK
        wwn: 5000c50015ea71ac
    cloud-init-slot: 1
    cloud-init:
      hostname: plugged
  - name: desk
    uuid: 6f1c0e52-8d3b-4a7e-9c41-2b5d7e90a3f8
    smbios-serial: VMware-56 4d
    cdrom-bus: virtio-scsi
    os: windows
    memory: 4M
    firmware: uefi
    secure-boot: true
    tpm: true
    boot-order: [cdrom0, disk]
    clock-offset: 2h
    hyper-v: false
    ignore-msrs: true
    nested: true
    disks:
      - ram: 2G
        bus: sata
    cdroms:
      - volume: main/setup
      - share: nas/tools.iso
    unattend: <unattend/>
    pci:
      - device: gpu
        trusted: true
    usb:
      - id: 0403:6001
        port: 00:14.0/3.1
    nics:
      - network: lan
        model: virtio
        firewall: [web]
        connections: 1024

firewall-groups:
  - name: web
    tags: [web]
    log: true
    priority: 10
    in:
      - allow: [tcp/443, ping]
        from: [admins, tag:proxy, 10.0.10.0/24]
        comment: the shop
    out:
      - deny: any
        to: 10.0.30.0/24

address-sets:
  - name: admins
    addresses: [192.0.2.0/28]
`

func TestEveryKeyIsThere(t *testing.T) {
	for _, names := range []string{
		names(topKeys), names(nodeKeys), names(nodeConsoleKeys), names(networkKeys), names(poolKeys), names(sanKeys), names(shareKeys),
		names(firewallGroupKeys), names(firewallRuleKeys), names(addressSetKeys),
	} {
		for _, k := range strings.Split(names, ", ") {
			require.Regexp(t, `(?m)^[ -]*`+k+":", everyKey)
		}
	}
	// The other kinds of values have one reader each, which the keys above cover.
	for _, path := range SettingPaths(func(s Setting) bool { return s.Kind == KindOther }) {
		require.Regexp(t, `(?m)^[ -]*`+path[strings.LastIndex(path, ".")+1:]+":", everyKey)
	}
}
