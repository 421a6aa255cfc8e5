package bundle

import (
	"slices"
	"strings"
)

// Swap is where the node keeps the pages that it evicts from dynamic VMs. Exactly one of Volume,
// SAN and Device names it, as in a Disk.
type Swap struct {
	Volume string // of one of the node's own pools, as POOL/NAME
	Size   uint64 // of the volume, which is created or grown to it
	SAN    string // a LUN, as SAN/NUMBER
	Device string // a disk of the machine, or a partition of one
}

// MinSwap is the least size of a swap volume.
const MinSwap = 16 << 20

// Disk is the swap's backend as a disk.
func (s Swap) Disk() *Disk {
	return &Disk{Volume: s.Volume, SAN: s.SAN, Device: s.Device, Format: FormatRaw, OnError: ErrorReport}
}

// Source describes the backend, such as "volume main/swap".
func (s Swap) Source() string { return s.Disk().Source() }

var swapKeys = []key[Swap]{
	// A volume of one of the node's `pools`, which takes the pages evicted from
	// dynamic VMs. `swap` has exactly one of `volume`, `san` and `device`. No
	// VM, pool or `state` may use the same storage. Default: no swap.
	{"volume", func(f field, s *Swap) { s.Volume = f.volume() }},
	// A multiple of 2M. The volume is created or grown to it, and fully allocated. Required with `volume`.
	{"size", func(f field, s *Swap) { s.Size = f.size(MinSwap, MaxMemory, MemoryStep) }},
	// A whole LUN, which is reserved for this node.
	{"san", func(f field, s *Swap) { s.SAN = f.lun() }},
	// A whole disk or partition of the machine.
	{"device", func(f field, s *Swap) { s.Device = f.device() }},
}

// swap reads node.swap; nil if it is empty.
func (f field) swap() *Swap {
	if f.absent() {
		return nil
	}
	s := &Swap{}
	lines := mapping(f, swapKeys, s)
	if lines == nil {
		return nil
	}
	given := slices.DeleteFunc([]string{"volume", "san", "device"}, func(key string) bool { return lines[key] == 0 })
	switch {
	case len(given) == 0:
		f.problem(ErrMissing, "it needs one of volume, san and device, which says where the swap is")
	case len(given) > 1:
		f.problem(ErrValue, "found %s; swap has only one of them", strings.Join(given, " and "))
	case given[0] == "volume" && lines["size"] == 0:
		f.problem(ErrMissing, "a swap volume needs size, such as 16G")
	case given[0] != "volume" && lines["size"] != 0:
		f.problem(ErrValue, "size is only for a volume; all of a LUN or device is used")
	default:
		f.d.swapAt = Problem{Line: lines[given[0]], Key: joinKey(f.key, given[0]), Err: ErrValue}
		return s
	}
	return nil
}

// joinSwap checks that the swap's pool or SAN is defined, and that nothing else uses the swap.
// Different names of one device show only when it is opened.
func (d *decoder) joinSwap(b *Bundle) {
	s := b.Node.Swap
	if s == nil {
		return
	}
	complain := func(msg string) {
		p := d.swapAt
		p.Msg = msg
		d.report(&p)
	}
	pool, _, _ := strings.Cut(s.Volume, "/")
	onDevice := slices.IndexFunc(b.Pools, func(p Pool) bool { return p.Device == s.Device })
	switch san, number, known := b.Unit(s.SAN); {
	case pool != "" && !slices.ContainsFunc(b.Pools, func(p Pool) bool { return p.Name == pool }):
		complain("the volume " + quote(s.Volume) + " is in a pool that pools does not define; a cluster pool cannot hold swap")
	case s.SAN != "" && !known:
		complain("the LUN " + quote(s.SAN) + " is of a SAN that san does not define")
	case known && san.NVMe() && number == 0:
		complain("found " + quote(s.SAN) + ", but the IDs of NVMe namespaces begin at 1")
	case s.Device != "" && s.Device == b.Node.State:
		complain("the device " + s.Device + " is that of node.state")
	case s.Device != "" && onDevice >= 0:
		complain("the device " + s.Device + " holds the pool " + b.Pools[onDevice].Name + "; name a volume of it, with volume and size")
	}
	for i := range b.VMs {
		v := &b.VMs[i]
		if key := b.usesSwap(v); key != "" {
			d.report(v.Problem(key, ErrValue, "the %s is that of node.swap, which no VM can use", s.Source()))
		}
	}
}

// usesSwap returns the key by which a VM names the node's swap; "" if it does not.
func (b *Bundle) usesSwap(v *VM) string {
	s := b.Node.Swap
	for i, d := range v.DisksAndMedia() {
		switch {
		case (d.Volume == "" || d.Volume != s.Volume) && (d.Device == "" || d.Device != s.Device) && !b.SameUnit(d.SAN, s.SAN):
		case i < len(v.Disks):
			return "disks"
		default:
			return "cdroms"
		}
	}
	for _, f := range v.boots() {
		if volume, ok := VolumeOf(f.name); ok && volume == s.Volume {
			return f.key
		}
	}
	return ""
}
