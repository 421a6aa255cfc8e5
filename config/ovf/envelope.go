package ovf

import (
	"encoding/xml"
	"fmt"
	"math"
	"math/bits"
	"slices"
	"strconv"
	"strings"

	"ringo/internal/lazyregexp"
)

// envelope holds the parts of a descriptor that an import uses. Element names match in any namespace, because the
// namespaces differ between OVF versions.
type envelope struct {
	XMLName        xml.Name        `xml:"Envelope"`
	Files          []fileElement   `xml:"References>File"`
	Disks          []diskElement   `xml:"DiskSection>Disk"`
	Configurations []configuration `xml:"DeploymentOptionSection>Configuration"`
	collection
}

type collection struct {
	Systems     []virtualSystem `xml:"VirtualSystem"`
	Collections []collection    `xml:"VirtualSystemCollection"`
	Products    []product       `xml:"ProductSection"`
}

// systems returns the VMs at any depth. Each gets the properties of the collections around it.
func (c *collection) systems() (all []*virtualSystem) {
	for i := range c.Systems {
		all = append(all, &c.Systems[i])
	}
	for i := range c.Collections {
		all = append(all, c.Collections[i].systems()...)
	}
	if len(all) == 1 {
		all[0].Products = append(all[0].Products, c.Products...)
	}
	return all
}

type fileElement struct {
	ID        string `xml:"id,attr"`
	Href      string `xml:"href,attr"`
	Size      string `xml:"size,attr"`
	ChunkSize uint64 `xml:"chunkSize,attr"`
}

type diskElement struct {
	ID       string `xml:"diskId,attr"`
	File     string `xml:"fileRef,attr"`
	Parent   string `xml:"parentRef,attr"`
	Capacity string `xml:"capacity,attr"`
	Units    string `xml:"capacityAllocationUnits,attr"`

	Interface string `xml:"disk-interface,attr"` // oVirt
	Boot      flag   `xml:"boot,attr"`           // oVirt
	Bootable  flag   `xml:"isBootable,attr"`     // XenCenter
}

// flag is a boolean that may be absent.
type flag string

func (f flag) isTrue() bool  { return fold(string(f)) == "true" || fold(string(f)) == "1" }
func (f flag) isFalse() bool { return fold(string(f)) == "false" || fold(string(f)) == "0" }

// fold prepares a value for comparison.
func fold(s string) string { return strings.ToLower(strings.TrimSpace(s)) }

// number returns the integer in a text, or otherwise.
func number(s string, otherwise int) int {
	if n, err := strconv.Atoi(strings.TrimSpace(s)); err == nil {
		return n
	}
	return otherwise
}

type configuration struct {
	ID      string `xml:"id,attr"`
	Default flag   `xml:"default,attr"`
}

type virtualSystem struct {
	ID   string `xml:"id,attr"`
	Name string
	OS   struct {
		ID          string `xml:"id,attr"`
		VMware      string `xml:"osType,attr"`
		VirtualBox  string `xml:"OSType"`
		Description string
	} `xml:"OperatingSystemSection"`
	Hardware   []hardware `xml:"VirtualHardwareSection"`
	Products   []product  `xml:"ProductSection"`
	Annotation string     `xml:"AnnotationSection>Annotation"`

	BootOrder []struct { // VMware
		Instance string `xml:"instanceId,attr"`
		Type     string `xml:"type,attr"`
	} `xml:"BootOrderSection"`
	Description, Comment, BiosType string // oVirt

	VirtualBox            virtualBox `xml:"Machine>Hardware"`
	VirtualBoxDescription string     `xml:"Machine>Description"`
}

type virtualBox struct {
	Firmware, TrustedPlatformModule struct {
		Type string `xml:"type,attr"`
	}
	Nested struct {
		Enabled flag `xml:"enabled,attr"`
	} `xml:"CPU>NestedHWVirt"`
	Adapters []adapter   `xml:"Network>Adapter"`
	Boot     []bootEntry `xml:"Boot>Order"`
}

type bootEntry struct {
	Position string `xml:"position,attr"`
	Device   string `xml:"device,attr"`
}

type adapter struct {
	Enabled flag   `xml:"enabled,attr"`
	Cable   flag   `xml:"cable,attr"`
	Type    string `xml:"type,attr"`

	InternalNetwork, HostOnlyInterface struct {
		Name string `xml:"name,attr"`
	}
}

type product struct {
	Class      string            `xml:"class,attr"`
	Instance   string            `xml:"instance,attr"`
	Properties []propertyElement `xml:"Property"`
}

type propertyElement struct {
	Key                string `xml:"key,attr"`
	Value              string `xml:"value,attr"`
	Type               string `xml:"type,attr"`
	Qualifiers         string `xml:"qualifiers,attr"`
	Configurable       flag   `xml:"userConfigurable,attr"`
	Password           flag   `xml:"password,attr"`
	Required           flag   `xml:"required,attr"`
	Configurations     string `xml:"configuration,attr"`
	Label, Description string
	Values             []struct {
		Value          string `xml:"value,attr"`
		Configurations string `xml:"configuration,attr"`
	} `xml:"Value"`
}

type hardware struct {
	Transport string    `xml:"transport,attr"`
	Items     []item    `xml:"Item"`
	Storage   []item    `xml:"StorageItem"`
	Ethernet  []item    `xml:"EthernetPortItem"`
	Config    []setting `xml:"Config"`
	Extra     []setting `xml:"ExtraConfig"`
	Xen       []struct {
		Name  string `xml:"Name,attr"`
		Value string
	} `xml:"VirtualSystemOtherConfigurationData"`
}

// setting is an extension of VMware.
type setting struct {
	Key   string `xml:"key,attr"`
	Value string `xml:"value,attr"`
}

// setting returns the value of a key of VMware or XenCenter, in lower case.
func (h *hardware) setting(key string) string {
	for _, settings := range [][]setting{h.Config, h.Extra} {
		if i := slices.IndexFunc(settings, func(s setting) bool { return strings.EqualFold(s.Key, key) }); i >= 0 {
			return fold(settings[i].Value)
		}
	}
	for _, s := range h.Xen {
		if strings.EqualFold(s.Name, key) {
			return fold(s.Value)
		}
	}
	return ""
}

// field returns a value in a list such as "firmware=uefi;order=cd".
func field(list, key string) string {
	for pair := range strings.FieldsFuncSeq(list, func(r rune) bool { return r == ';' || r == ',' }) {
		if k, value, _ := strings.Cut(pair, "="); fold(k) == key {
			return fold(value)
		}
	}
	return ""
}

// item is a device, or the CPUs or the memory.
type item struct {
	Configurations string `xml:"configuration,attr"`
	Bound          string `xml:"bound,attr"`

	InstanceID          string
	ElementName         string
	Caption             string
	ResourceType        int
	ResourceSubType     string
	VirtualQuantity     string
	AllocationUnits     string
	AutomaticAllocation flag
	HostResource        string
	Address             string
	Parent              string
	AddressOnParent     string
	Connection          string
	Config              []setting // VMware's
	CoresPerSocket      string    // likewise

	// The rest is oVirt's.
	OVirtID           string `xml:"InstanceId"`
	Sockets           string `xml:"num_of_sockets"`
	Cores             string `xml:"cpu_per_socket"`
	Threads           string `xml:"threads_per_cpu"`
	Type, BootOrder   string
	MACAddress        string
	IsPlugged, Linked flag
}

// Values of ResourceType.
const (
	typeCPU           = 3
	typeMemory        = 4
	typeIDE           = 5
	typeSCSI          = 6
	typeNIC           = 10
	typeCD            = 15
	typeDVD           = 16
	typeDisk          = 17
	typeStorageExtent = 19 // XenCenter's disks
	typeSerialPort    = 21
	typeParallelPort  = 22
	typeLogicalDisk   = 31
	typeSound         = 35
)

func (i *item) isDisk() bool {
	return i.ResourceType == typeDisk || i.ResourceType == typeStorageExtent || i.ResourceType == typeLogicalDisk
}

func (i *item) isDrive() bool { return i.ResourceType == typeCD || i.ResourceType == typeDVD }

var (
	powerUnits = lazyregexp.New(`^bytes?\*(\d{1,13})(?:\^(\d{1,2}))?$`)
	namedUnits = lazyregexp.New(`^([kmgt]i?b|(kilo|mega|giga|tera)?bytes?)$`)
)

// parseUnits returns the bytes in a unit such as "byte * 2^20" or "MegaBytes"; 0 if it is not known.
func parseUnits(units string) uint64 {
	name := strings.ToLower(strings.Join(strings.Fields(units), ""))
	if m := powerUnits.FindStringSubmatch(name); m != nil {
		base, _ := strconv.ParseFloat(m[1], 64)
		return uint64(min(math.Pow(base, float64(number(m[2], 1))), 1<<63))
	}
	if namedUnits.MatchString(name) {
		return 1 << (10 * strings.IndexByte("bkmgt", name[0]))
	}
	return 0
}

// parseBytes takes a quantity and its units.
func parseBytes(quantity, units string) (uint64, error) {
	n, err := strconv.ParseUint(strings.TrimSpace(quantity), 10, 64)
	if high, low := bits.Mul64(n, parseUnits(units)); err == nil && high == 0 && low != 0 && low < 1<<60 {
		return low, nil
	}
	return 0, fmt.Errorf("found %.40q in units of %.40q, expected a size", quantity, units)
}
