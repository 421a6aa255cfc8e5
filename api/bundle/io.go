package bundle

import (
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"time"

	"ringo/internal/release"
)

// Disk is a disk of a VM. Exactly one of Image, Device, Volume, SAN and RAM names its backend.
type Disk struct {
	Image  string // a file of the bundle; what the guest writes is kept in RAM only
	Device string // a disk of the machine, or a partition of one
	Volume string // a volume, as POOL/NAME
	SAN    string // a LUN, as SAN/NUMBER
	RAM    uint64 // bytes of an empty disk in RAM
	// Share is a file on a share, as SHARE/PATH. Only the medium of a CD drive has it.
	Share string
	// Backup names a disk of a backup, as TARGET/VM/TIME/NUMBER. Such a disk is
	// read-only. It has Size bytes, in sectors of Sector bytes.
	Backup string
	Size   uint64
	Sector int

	Slot     int // on the PCI bus; 0: the default for its position, see VM.DiskSlot
	Bus      DiskBus
	Format   DiskFormat
	ReadOnly bool
	Serial   string
	OnError  ErrorPolicy

	// These are for a disk on a SCSI bus.
	SCSIID          string // TARGET:LUN; it and Slot are filled in
	Vendor, Product string
	WWN             string // in hexadecimal

	// MultiWriter leaves a LUN without a reservation, for guests with a cluster file system.
	MultiWriter bool
	// NoSnapshot leaves the disk out of the snapshots that users and schedules take.
	NoSnapshot bool

	// Limits for reads and writes together; 0: none.
	IOPS int    // requests a second
	Rate uint64 // bytes a second
	// Burst is how far a disk that was idle may run ahead of its limits; 0: DefaultBurst.
	Burst time.Duration
}

// Source describes the disk's backend, such as "volume main/web".
func (d *Disk) Source() string {
	switch {
	case d.Image != "":
		return "image " + d.Image
	case d.Device != "":
		return "device " + d.Device
	case d.Volume != "":
		return "volume " + d.Volume
	case d.SAN != "":
		return "unit " + d.SAN
	case d.Share != "":
		return "share " + d.Share
	case d.Backup != "":
		return "backup " + d.Backup
	}
	return FormatSize(d.RAM) + " in RAM"
}

// Name returns the disk's volume, LUN or device, or "" for any other kind of
// disk.
func (d *Disk) Name() string { return d.Volume + d.SAN + d.Device }

// DiskFormat is the image format of a disk's backend.
type DiskFormat string

// Disk formats.
const (
	FormatAuto  DiskFormat = "auto" // qcow2 if an image of the bundle is one, else raw
	FormatRaw   DiskFormat = "raw"
	FormatQcow2 DiskFormat = "qcow2"
)

// ErrorPolicy is what the guest sees of a disk that fails.
type ErrorPolicy string

// Error policies.
const (
	// ErrorDefault is that of a disk without the key. It holds a request that lacks space, and reports other errors.
	ErrorDefault ErrorPolicy = ""
	ErrorReport  ErrorPolicy = "report" // the error
	ErrorHold    ErrorPolicy = "hold"   // nothing: the request waits until the disk is back
)

// Pool holds volumes on the machine's own disks. Either Device or ID is set.
type Pool struct {
	Name   string
	Device string
	ID     string // identifies the disks of a local pool
	Sector int    // the sector size of a new pool's volumes; 0: the device's sector size
}

// Limits of the schema.
const (
	MaxDisks    = 16 // of a VM, if none is on a SCSI bus; the number of its slots for disks
	MaxAllDisks = 64 // of a VM
	MaxNICs     = 8  // of a VM
	MaxNetworks = 256
	MaxPools    = 64
	MaxUplinks  = 8
	MinMTU      = 1280
	MaxMTU      = 9000
	MaxVLAN     = 4094
	MaxSerial   = 20 // bytes; virtio's limit
	// MaxSCSISerial is the limit on a SCSI bus. It holds a UUID.
	MaxSCSISerial = 36

	MaxAddresses = 64       // of a NIC
	MaxExtraMACs = 256      // of a NIC
	MaxTrunk     = 256      // VLANs and ranges of them
	MinRate      = 64 << 10 // bytes a second

	MaxIOPS      = 10_000_000
	DefaultBurst = 100 * time.Millisecond // of a disk with limits; also the least
	MaxBurst     = time.Hour
)

var diskKeys = table[Disk]{
	// A raw or qcow2 image in the bundle, with its backing files. Writes are kept in RAM until the node restarts.
	// API: a file of the bundle; what the guest writes is kept in RAM
	{name: "image", read: func(f field, d *Disk) { d.Image = f.file() }},
	// A disk or partition of the host.
	{name: "device", read: func(f field, d *Disk) { d.Device = f.device() }},
	// A volume of a pool.
	// API: POOL/NAME
	{name: "volume", read: func(f field, d *Disk) { d.Volume = f.volume() }},
	// A LUN, such as `array/1`.
	// API: a LUN, as SAN/NUMBER
	{name: "san", read: func(f field, d *Disk) { d.SAN = f.lun() }},
	// An empty RAM disk.
	// API: bytes of an empty RAM disk
	{name: "ram", read: func(f field, d *Disk) { d.RAM = f.size(4<<10, MaxMemory, 4<<10) }},
	// A read-only disk of a backup, as `ringoctl backup attach` writes it.
	// API: a read-only disk of a backup, as TARGET/VM/TIME/NUMBER
	{
		name: "backup", since: release.Level03,
		read: func(f field, d *Disk) { d.Backup = f.backupDisk() },
	},
	// The size of the backup's disk. Required with `backup`.
	// API: with backup: bytes of the disk
	{
		name: "size", since: release.Level03,
		read: func(f field, d *Disk) { d.Size = f.size(512, 1<<56, 512) },
	},
	// The sector size of the backup's disk. Default: `512`.
	// API: with backup: bytes of a sector
	{
		name: "sector", since: release.Level03,
		read: func(f field, d *Disk) { d.Sector, _ = strconv.Atoi(choice(f, "512", "4096")) },
	},
	// Its PCI slot, or that of its SCSI controller; needs `ringo-3`. Default: its position from 1 on, or the lowest free one.
	// A SCSI disk joins the first disk of its bus.
	// API: PCI slot, 1 to 16; SCSI disks with the same share a controller. Default: by its position in the list
	{
		name: "slot", since: release.Level02,
		read: func(f field, d *Disk) { d.Slot = f.integer(FirstDiskSlot, FirstNICSlot-1) },
	},
	// The controller that the guest sees; virtio is the fastest. Default: `virtio`.
	{
		name: "bus", since: release.Level02,
		read: func(f field, d *Disk) { d.Bus = choice(f, BusVirtio, BusSATA, BusNVMe, BusVirtioSCSI, BusPVSCSI) },
	},
	// On a SCSI bus: `TARGET`, or `TARGET:LUN`. PVSCSI has the targets 0 to 64, and only LUN 0. Default: the lowest free target.
	// API: on a SCSI bus: TARGET or TARGET:LUN. Default: the lowest free target
	{
		name: "scsi-id", since: release.Level05,
		read: func(f field, d *Disk) { d.SCSIID = f.scsiID() },
	},
	// On a SCSI bus: the vendor that the guest sees, in up to 8 characters. Default: `Ringo`.
	{
		name: "vendor", since: release.Level05,
		read: func(f field, d *Disk) { d.Vendor = f.printable(MaxVendor) },
	},
	// On a SCSI bus: the product that the guest sees, in up to 16 characters. Default: `Virtual disk`.
	{
		name: "product", since: release.Level05,
		read: func(f field, d *Disk) { d.Product = f.printable(MaxProduct) },
	},
	// On a SCSI bus: the world wide name, in 16 or 32 hexadecimal digits. Default: none.
	{
		name: "wwn", since: release.Level05,
		read: func(f field, d *Disk) { d.WWN = f.wwn() },
	},
	// `auto` detects the format of the bundle's images, and takes all else as raw, because a guest can write any header. Default: `auto`.
	{name: "format", read: func(f field, d *Disk) { d.Format = choice(f, FormatAuto, FormatRaw, FormatQcow2) }},
	// The guest cannot write. Default: `false`.
	{name: "read-only", read: func(f field, d *Disk) { d.ReadOnly = f.boolean() }},
	// A raw LUN is not reserved, so that VMs on several nodes share it with a cluster file system; not for protected VMs. Default: `false`.
	// API: do not reserve the LUN, so that several VMs can write to it
	{
		name: "multi-writer", since: release.Level02,
		read: func(f field, d *Disk) { d.MultiWriter = f.boolean() },
	},
	// `false` leaves the disk out of snapshots, so a revert does not change it.
	// The VM's snapshots then cannot include memory. Backups still include the
	// disk. Default: `true`.
	// API: false leaves the disk out of snapshots. Default: true
	{
		name: "snapshot", since: release.Level04,
		read: func(f field, d *Disk) { d.NoSnapshot = !f.boolean() },
	},
	// The serial number that the guest sees, as in `/dev/disk/by-id`: up to 20 characters, or 36 on a SCSI bus.
	{name: "serial", read: func(f field, d *Disk) { d.Serial = f.word(MaxSCSISerial) }},
	// `report` passes all errors to the guest; `hold` waits until the disk is back. Default: a lack of space is held, and other errors are reported.
	// API: Default: a request that lacks space is held, and other errors are reported
	{name: "on-error", read: func(f field, d *Disk) { d.OnError = choice(f, ErrorReport, ErrorHold) }},
	// Requests a second; flushes and discards count too. Default: no limit.
	// API: requests a second; 0: no limit
	{
		name: "iops", since: release.Level02,
		read: func(f field, d *Disk) { d.IOPS = f.integer(1, MaxIOPS) },
	},
	// Bytes a second, read and written together. Default: no limit.
	// API: bytes a second, read and written together; 0: no limit
	{
		name: "rate", since: release.Level02,
		read: func(f field, d *Disk) { d.Rate = f.size(MinRate, MaxMemory, 1) },
	},
	// How far a disk that was idle may run ahead of `iops` and `rate`. Default: `100ms`.
	// API: how much unused iops and rate an idle disk may save up, as a time such as 30s. Default: 100ms
	{
		name: "burst", since: release.Level02,
		read: func(f field, d *Disk) { d.Burst = f.durationFrom(DefaultBurst, MaxBurst) },
	},
}

// diskSources are the keys that name a disk's backend.
var diskSources = []string{"image", "device", "volume", "san", "ram", "backup"}

var poolKeys = []key[Pool]{
	// Unique in the bundle. Required.
	{"name", func(f field, p *Pool) { p.Name = f.word(63) }},
	// The disk or partition of a plain pool. Required without `id`.
	{"device", func(f field, p *Pool) { p.Device = f.device() }},
	// Identifies the disks of a local pool. `pool create` and `pool adopt` write it.
	{"id", func(f field, p *Pool) { p.ID = f.word(63) }},
	// The sector size of its volumes. Only `pool create` reads it. Default: `disk`.
	{"sector", func(f field, p *Pool) {
		if choice(f, "disk", "512") == "512" {
			p.Sector = 512
		}
	}},
}

// disk reads one disk, which has one source.
func (f field) disk() Disk {
	d := Disk{Format: FormatAuto}
	lines := mapping(f, diskKeys, &d)
	if lines == nil {
		return d
	}
	var given []string
	for _, s := range diskSources {
		if lines[s] != 0 {
			given = append(given, s)
		}
	}
	switch len(given) {
	case 0:
		f.problem(ErrMissing, "a disk needs one of %s, which says what is behind it", strings.Join(diskSources, ", "))
	case 1:
	default:
		f.problem(ErrValue, "found %s; a disk has only one of them", strings.Join(given, " and "))
	}
	f.checkBackupDisk(&d, lines)
	f.checkSCSI(&d, lines)
	if d.MultiWriter && (lines["san"] == 0 || d.Format == FormatQcow2) {
		f.problem(ErrValue, "multi-writer is only for a raw disk on a SAN")
	}
	if lines["burst"] != 0 && lines["iops"] == 0 && lines["rate"] == 0 {
		f.problem(ErrMissing, "burst needs a limit: iops, rate or both")
	}
	return d
}

// volume parses a volume's full name, POOL/NAME.
func (f field) volume() string {
	const what = "a volume as POOL/NAME, such as main/web"
	s, ok := f.scalar(what)
	pool, name, both := strings.Cut(s, "/")
	if ok && (!both || !isWord(pool) || !isWord(name) || len(pool) > 63 || len(name) > 63) {
		f.problem(ErrValue, "found %s, expected %s", quote(s), what)
	}
	return s
}

// device reads the name of a disk or partition. A stable name may contain a serial number.
func (f field) device() string { return f.word(127) }

// mac reads a unicast MAC address in any common notation.
func (f field) mac() string {
	const what = "the MAC address of one NIC, such as 52:54:00:12:34:56"
	s, ok := f.scalar(what)
	if !ok {
		return ""
	}
	a, err := net.ParseMAC(strings.TrimSpace(s))
	if err != nil || len(a) != 6 || a[0]&1 != 0 || slices.Equal(a, make([]byte, 6)) {
		f.problem(ErrValue, "found %s, expected %s", quote(s), what)
		return ""
	}
	return a.String()
}

// prefix reads an IP address, or a range of them.
func (f field) prefix() netip.Prefix {
	const what = "an IP address such as 192.168.1.7, or a range such as 192.168.1.0/24"
	s, ok := f.scalar(what)
	if !ok {
		return netip.Prefix{}
	}
	if a, err := netip.ParseAddr(s); err == nil && a.Zone() == "" {
		return netip.PrefixFrom(a, a.BitLen())
	}
	p, err := netip.ParsePrefix(s)
	if err != nil {
		f.problem(ErrValue, "found %s, expected %s", quote(s), what)
	}
	return p.Masked()
}

// unique reads a list of mappings that need the keys of required, the first of which is a unique
// name. check, if not nil, validates each one, and gets the lines of its keys.
func unique[T any, R rowOf[T]](f field, limit int, keys []R, blank T, required []string, name func(*T) string, check func(field, *T, map[string]int)) []T {
	var all []T
	first := map[string]int{}
	for _, e := range f.entries(limit) {
		x := blank
		lines := mapping(e, keys, &x)
		for _, r := range required {
			if lines != nil && lines[r] == 0 {
				field{f.d, joinKey(e.key, r), e.node}.problem(ErrMissing, "it needs %s", strings.Join(required, " and "))
			}
		}
		if n := name(&x); n != "" && first[n] != 0 {
			field{f.d, joinKey(e.key, required[0]), e.node}.problem(ErrDuplicate, "line %d has the name %s too", first[n], quote(n))
		} else {
			first[n] = e.node.Line
		}
		if check != nil && lines != nil {
			check(e, &x, lines)
		}
		all = append(all, x)
	}
	return all
}

// badKey reports a problem with one key of a mapping.
func (f field) badKey(lines map[string]int, key, format string, args ...any) {
	f.d.report(&Problem{Line: lines[key], Key: joinKey(f.key, key), Err: ErrValue, Msg: fmt.Sprintf(format, args...)})
}

func (f field) pools() []Pool {
	named := map[string]int{} // the line of each id
	return unique(f, MaxPools, poolKeys, Pool{}, []string{"name"}, func(p *Pool) string { return p.Name }, func(e field, p *Pool, lines map[string]int) {
		switch {
		case lines["id"] == 0 && lines["device"] == 0:
			field{e.d, joinKey(e.key, "device"), e.node}.problem(ErrMissing, "it needs name and device")
		case lines["id"] == 0:
		case lines["device"] != 0 || lines["sector"] != 0:
			e.badKey(lines, "id", "a pool with an id finds its disks by that, and has neither device nor sector")
		case named[p.ID] != 0:
			e.badKey(lines, "id", "line %d has the id %s too", named[p.ID], quote(p.ID))
		default:
			named[p.ID] = lines["id"]
		}
	})
}

// join checks the references between definitions, once all are read.
func (d *decoder) join(b *Bundle) {
	macs := macUsers{own: map[string]macUser{}, extra: map[[2]string]string{}}
	for i := range b.VMs {
		v := &b.VMs[i]
		complain := func(key string, err error, format string, args ...any) {
			d.report(v.Problem(key, err, format, args...))
		}
		known := func(key, volume string) {
			pool, _, _ := strings.Cut(volume, "/")
			defined := slices.ContainsFunc(b.Pools, func(p Pool) bool { return p.Name == pool })
			if pool != "" && !defined && (d.files == nil || d.files.otherPool == nil || !d.files.otherPool(pool)) {
				complain(key, ErrValue, "the volume %s is in the unknown pool %s", quote(volume), quote(pool))
			}
		}
		defined := func(key, volume, lun string) {
			known(key, volume)
			if s, number, ok := b.PoolUnit(lun); ok && s.IsShare() {
				complain(key, ErrValue, "%s is on a share, which holds disks as the volumes of a cluster pool; see ringoctl pool create", quote(lun))
			} else if lun != "" && !ok {
				complain(key, ErrValue, "the LUN %s is of a SAN that san does not define", quote(lun))
			} else if ok && s.NVMe() && number == 0 {
				complain(key, ErrValue, "found %s, but the IDs of NVMe namespaces begin at 1", quote(lun))
			}
		}
		for _, x := range v.Disks {
			defined("disks", x.Volume, x.SAN)
		}
		for _, x := range v.CDROMs {
			defined("cdroms", x.Volume, x.SAN)
			if name, _, _ := strings.Cut(x.Share, "/"); name != "" && b.Share(name) == nil {
				complain("cdroms", ErrValue, "shares defines no share %s", quote(name))
			}
		}
		for _, x := range v.boots() {
			if volume, ok := VolumeOf(x.name); ok {
				known(x.key, volume)
			}
		}
		b.followRenames(v)
		for _, n := range v.NICs {
			at := slices.IndexFunc(b.Networks, func(o Network) bool { return o.Name == n.Network })
			switch {
			case n.Network == "":
			case at < 0:
				complain("nics", ErrValue, "networks defines no network %s", quote(n.Network))
			default:
				if why := b.Networks[at].refusalOf(&n); why != "" {
					complain("nics", ErrValue, "%s", why)
				}
			}
			for _, name := range n.Firewall {
				if !slices.ContainsFunc(b.FirewallGroups, func(g FirewallGroup) bool { return g.Name == name }) {
					complain("nics", ErrValue, "firewall-groups defines no group %s", quote(name))
				}
			}
			if why := macs.add(v.Name, &n); why != "" {
				complain("nics", ErrDuplicate, "%s", why)
			}
		}
		if v.CloudInit != nil {
			v.CloudInit.complete(v, complain)
		}
		v.joinPCI(b.Node, complain)
		d.chooseMachine(v, complain)
		v.resolveSlots()
		v.checkNICNames(complain)
	}
}

// HasCards reports whether the guest has disks or NICs.
func (v *VM) HasCards() bool { return len(v.Disks)+v.Drives()+len(v.NICs) > 0 || v.CloudInit != nil }

// chooseMachine gives a VM the oldest machine version that has all its devices.
func (d *decoder) chooseMachine(v *VM, complain func(string, error, string, ...any)) {
	virtio := v.HasCards() || v.Console.Device == ConsoleVirtio || v.Vsock
	hotAdd := v.Memory != 0 && v.MemoryMax > v.Memory
	switch need := v.needsChipset(); {
	case v.Machine == "" && need != "":
		v.Machine = machineWithFirmware
	case need != "" && !v.HasChipset():
		complain("machine", ErrValue, "%s has no %s; use %s, or leave the key out", v.Machine, need, machineWithFirmware)
	case v.Machine == "" && (virtio || hotAdd || v.Agent):
		v.Machine = machineWithPCI
	case v.Machine == "":
		v.Machine = Machines()[0]
	case v.Machine == Machines()[0] && virtio:
		complain("machine", ErrValue, "%s has no disks, NICs, virtio console or vsock; use %s, or leave the key out", v.Machine, machineWithPCI)
	case v.Machine == Machines()[0] && v.Agent:
		complain("agent", ErrValue, "%s has no PCI bus, which the agent's port needs; use machine %s, or leave that key out", v.Machine, machineWithPCI)
	case v.Machine == Machines()[0] && hotAdd:
		complain("memory-max", ErrValue, "%s has no PCI bus, which hot-add needs; use machine %s, or leave that key out", v.Machine, machineWithPCI)
	}
}
