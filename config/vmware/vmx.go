package vmware

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"ringo/api/errcode/remedy"
	"ringo/config/vmimport"
	"ringo/internal/lazyregexp"
	"ringo/internal/limits"
)

// settings are the lines of a .vmx file, with the keys in lower case.
type settings map[string]string

var (
	escape = lazyregexp.New(`\|[0-9A-Fa-f]{2}`)
	// deviceKey matches the key that any device has.
	deviceKey = lazyregexp.New(`^([a-z]+)(\d{0,3})(?::(\d{1,3}))?\.present$`)
)

func parseSettings(text []byte) (settings, error) {
	s, number := settings{}, 0
	for line := range strings.Lines(string(text)) {
		number++
		if number > limits.VMXLines {
			return nil, fmt.Errorf("it has more than %d lines", limits.VMXLines)
		}
		if line = strings.Trim(line, " \t\r\n\x00\x1a"); line == "" || line[0] == '#' {
			continue
		}
		key, value, ok := strings.Cut(line, "=")
		value, quoted := strings.CutPrefix(strings.TrimSpace(value), `"`)
		if quoted {
			value, _, ok = strings.Cut(value, `"`)
		} else {
			value, _, _ = strings.Cut(value, "#")
			value = strings.TrimSpace(value)
		}
		if !ok { // fail, since the line may define a disk; do not quote it, since it may contain a secret
			return nil, fmt.Errorf(`line %d is not of the form KEY = "VALUE"`, number)
		}
		s[strings.ToLower(strings.TrimSpace(key))] = value
	}
	for key, value := range s {
		s[key] = unescape(value)
	}
	return s, nil
}

// unescape replaces |22 and the like. Bytes that are no UTF-8 are taken as Latin-1.
func unescape(value string) string {
	decode := func(character func(c byte) string) string {
		return escape.ReplaceAllStringFunc(value, func(e string) string {
			c, _ := strconv.ParseUint(e[1:], 16, 8)
			return character(byte(c))
		})
	}
	if text := decode(func(c byte) string { return string([]byte{c}) }); utf8.ValidString(text) {
		return text
	}
	return decode(func(c byte) string { return string(rune(c)) })
}

func (s settings) is(key string, otherwise bool) bool {
	if value := strings.ToLower(s[key]); value != "" {
		return slices.Contains([]string{"true", "t", "yes", "y", "1"}, value)
	}
	return otherwise
}

// ParseVMX parses a .vmx file in UTF-8. Drive paths are returned as the file has them, but with forward slashes.
func ParseVMX(text []byte) (*VM, error) {
	s, err := parseSettings(text)
	if err != nil {
		return nil, err
	}
	if s["memsize"] == "" && s["encryption.keysafe"] != "" {
		return nil, errors.New("the VM is encrypted; decrypt it in VMware first")
	}
	memory, err := strconv.ParseUint(s["memsize"], 10, 32)
	if err != nil || memory == 0 {
		return nil, fmt.Errorf("memsize: found %.40q, expected megabytes", s["memsize"])
	}
	vm := &VM{
		Name: s["displayname"], Annotation: s["annotation"], GuestID: s["guestos"], UUID: s["uuid.bios"], Memory: memory << 20, Settings: s,
		EFI: strings.EqualFold(s["firmware"], "efi"), SecureBoot: s.is("uefi.secureboot.enabled", false),
		TPM: s.is("vtpm.present", false) || strings.EqualFold(s["managedvm.autoaddvtpm"], "software"),
	}
	if plain, err := url.PathUnescape(vm.Name); err == nil { // vSphere escapes %, / and \
		vm.Name = plain
	}
	if vm.VCPUs, err = strconv.Atoi(cmp.Or(s["numvcpus"], "1")); err != nil || vm.VCPUs < 1 {
		return nil, fmt.Errorf("numvcpus: found %.40q, expected a number of CPUs", s["numvcpus"])
	}
	cores := cmp.Or(s["cpuid.corespersocket"], "1")
	if vm.CoresPerSocket, err = strconv.Atoi(cores); err != nil || vm.CoresPerSocket < 0 {
		return nil, fmt.Errorf("cpuid.coresPerSocket: found %.40q, expected a number of cores", cores)
	}
	vm.HardwareVersion, _ = strconv.Atoi(s["virtualhw.version"])
	if s["checkpoint.vmstate"] != "" {
		vm.Refuse("the VM is suspended; resume it, and shut its guest down")
	}
	for _, d := range s.devices() {
		s.addDevice(vm, d)
	}
	return vm, nil
}

// device is what the keys with one prefix, such as scsi0:1, describe.
type device struct {
	name, kind   string
	number, unit int // unit is -1 for what is no drive
}

// devices lists what has the key present, or a file.
func (s settings) devices() []device {
	all := map[string]device{}
	for key := range s {
		if name, ok := strings.CutSuffix(key, ".filename"); ok {
			key = name + ".present"
		}
		if m := deviceKey.FindStringSubmatch(key); m != nil {
			d := device{name: strings.TrimSuffix(key, ".present"), kind: m[1]}
			d.number, _ = strconv.Atoi(m[2])
			d.unit, _ = strconv.Atoi(cmp.Or(m[3], "-1"))
			all[d.name] = d
		}
	}
	return slices.SortedFunc(maps.Values(all), func(a, b device) int {
		return cmp.Or(cmp.Compare(a.kind, b.kind), cmp.Compare(a.number, b.number), cmp.Compare(a.unit, b.unit))
	})
}

func (s settings) addDevice(vm *VM, d device) {
	switch {
	case d.unit >= 0 && slices.Contains([]string{IDE, SATA, SCSI, NVMe}, d.kind):
		s.addDrive(vm, d)
	case !s.is(d.name+".present", false):
	case d.kind == "ethernet":
		s.addNIC(vm, d.name+".")
	case d.kind == "pcipassthru":
		vm.Passthrough = append(vm.Passthrough, d.name)
	case d.kind == "nvdimm":
		vm.Refuse("the persistent memory %s cannot be copied; remove it from the VM", d.name)
	case slices.Contains([]string{"serial", "parallel", "sound", "floppy", "vwdt", "precisionclock"}, d.kind):
		vm.OtherDevices = append(vm.OtherDevices, d.name)
	}
}

func (s settings) addDrive(vm *VM, at device) {
	kind, controller := strings.ToLower(s[at.name+".devicetype"]), fmt.Sprint(at.kind, at.number)
	d := Drive{Controller: at.kind, Bus: at.number, Unit: at.unit, Mode: s[at.name+".mode"], Path: strings.ReplaceAll(s[at.name+".filename"], `\`, "/")}
	d.Adapter = cmp.Or(s[controller+".virtualdev"], "buslogic")
	if kind == "" && strings.HasSuffix(strings.ToLower(d.Path), ".iso") {
		kind = "cdrom-image"
	}
	d.CD = strings.Contains(kind, "cdrom") || kind == "" && (d.Path == "auto detect" || d.Path == "emptyBackingString")
	present := s.is(at.name+".present", false) && s.is(controller+".present", true)
	switch bus := strings.ToLower(s[controller+".sharedbus"]); {
	case d.CD && (!present || kind != "cdrom-image" || d.Path == "" || d.Path == "emptyBackingString"):
		return
	case d.CD && !s.is(at.name+".startconnected", true):
		d.Obstacle = DisconnectedCD
	case !present:
		if d.Path != "" {
			vm.Note("the disk %s, %.200q, is left out, since it is not connected to the VM", d.Slot(), d.Path)
		}
		return
	case kind == "scsi-passthru":
		vm.Passthrough = append(vm.Passthrough, at.name)
		return
	case kind == "rawdisk" || strings.Contains(kind, "rdm"):
		d.Obstacle = RawDevice
	case strings.EqualFold(s[at.name+".sharing"], "multi-writer") || bus == "virtual" || bus == "physical":
		d.Obstacle = SharedDisk
	case d.Path == "":
		d.Obstacle = "it has no fileName"
	}
	vm.Drives = append(vm.Drives, d)
}

func (s settings) addNIC(vm *VM, prefix string) {
	n := vmimport.NIC{MAC: cmp.Or(s[prefix+"generatedaddress"], s[prefix+"address"]), Disconnected: !s.is(prefix+"startconnected", true)}
	slot, _ := strconv.Atoi(s[prefix+"pcislotnumber"])
	n.Device = vmimport.VMwareNIC(s[prefix+"virtualdev"], slot)
	if strings.EqualFold(s[prefix+"addresstype"], "static") {
		n.MAC = s[prefix+"address"]
	}
	connection := strings.ToLower(cmp.Or(s[prefix+"connectiontype"], "bridged"))
	portGroup := cmp.Or(s[prefix+"dvs.portgroupid"], s[prefix+"networkname"], s[prefix+"opaquenetwork.id"])
	n.Network = connection
	switch connection {
	case "custom":
		n.Network = cmp.Or(s[prefix+"vnet"], connection)
		// Unless the host was set up otherwise, VMnet0 is bridged, VMnet8 has NAT, and the others are host-only.
		vnet := strings.TrimPrefix(strings.ToLower(s[prefix+"vnet"]), "/dev/")
		n.Isolated = vnet != "" && vnet != "vmnet0" && vnet != "vmnet8"
		if vnet == "vmnet8" {
			connection = "nat"
		}
	case "pvn": // a LAN segment
		id := strings.NewReplacer(" ", "", "-", "").Replace(strings.ToLower(s[prefix+"pvnid"]))
		n.Network, n.Alias, n.Isolated = strings.TrimSuffix("pvn-"+id, "-"), connection, true
	case "hostonly":
		n.Isolated = true
	}
	switch {
	case n.Isolated: // a port group is left over from vSphere
		n.Alias = cmp.Or(portGroup, n.Alias)
	case portGroup != "":
		n.Network = portGroup
		if note := vm.Advise(noVLANs, remedy.GiveSourceVLANs); !slices.Contains(vm.Notes, note) {
			vm.Note("%s", note)
		}
	case connection == "nat":
		vm.Note("NIC %d was behind the host's NAT and had its DHCP server; here the other machines of its network can reach it", len(vm.NICs))
	}
	vm.AddNIC(n)
}

const noVLANs = "a .vmx file does not have the VLANs of its port groups and NSX segments"
