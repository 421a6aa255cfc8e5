package ovf

import (
	"encoding/xml"
	"fmt"
	"math"
	"math/bits"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// envelope is the part of a descriptor that is used. Names match in any namespace, since those
// differ between the versions of OVF.
type envelope struct {
	XMLName        xml.Name        `xml:"Envelope"`
	Files          []fileElement   `xml:"References>File"`
	Disks          []diskElement   `xml:"DiskSection>Disk"`
	Configurations []configuration `xml:"DeploymentOptionSection>Configuration"`
	Systems        []virtualSystem `xml:"VirtualSystem"`
	Collected      []virtualSystem `xml:"VirtualSystemCollection>VirtualSystem"`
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
}

type configuration struct {
	ID      string `xml:"id,attr"`
	Default bool   `xml:"default,attr"`
}

type virtualSystem struct {
	ID   string `xml:"id,attr"`
	Name string
	OS   struct {
		ID          int    `xml:"id,attr"`
		VMware      string `xml:"osType,attr"`
		VirtualBox  string `xml:"OSType"`
		Description string
	} `xml:"OperatingSystemSection"`
	Hardware  []hardware `xml:"VirtualHardwareSection"`
	BootOrder []struct {
		Instance string `xml:"instanceId,attr"`
	} `xml:"BootOrderSection"`
	Properties []struct{} `xml:"ProductSection>Property"`
	VirtualBox struct {
		Firmware struct {
			Type string `xml:"type,attr"`
		}
		Adapters []struct {
			Enabled bool   `xml:"enabled,attr"`
			Type    string `xml:"type,attr"`
		} `xml:"Network>Adapter"`
	} `xml:"Machine>Hardware"`
}

type hardware struct {
	Items    []item    `xml:"Item"`
	Storage  []item    `xml:"StorageItem"`
	Ethernet []item    `xml:"EthernetPortItem"`
	Config   []setting `xml:"Config"`
	Extra    []setting `xml:"ExtraConfig"`
}

// setting is an extension of VMware.
type setting struct {
	Key   string `xml:"key,attr"`
	Value string `xml:"value,attr"`
}

// setting gives the value of a key, in lower case.
func (h *hardware) setting(key string) string {
	for _, s := range slices.Concat(h.Config, h.Extra) {
		if strings.EqualFold(s.Key, key) {
			return strings.ToLower(s.Value)
		}
	}
	return ""
}

// item is a device, or the CPUs or the memory.
type item struct {
	Configurations string `xml:"configuration,attr"`
	Bound          string `xml:"bound,attr"`

	InstanceID      string
	ResourceType    int
	ResourceSubType string
	VirtualQuantity string
	AllocationUnits string
	HostResource    string
	Parent          string
	AddressOnParent string
	Connection      string
}

// Values of ResourceType.
const (
	typeCPU         = 3
	typeMemory      = 4
	typeNIC         = 10
	typeCD          = 15
	typeDVD         = 16
	typeDisk        = 17
	typeLogicalDisk = 31
)

// items gives the items of the default configuration, without those that only set limits.
func (e *envelope) items(h *hardware) []item {
	chosen := ""
	if len(e.Configurations) > 0 {
		chosen = e.Configurations[max(0, slices.IndexFunc(e.Configurations, func(c configuration) bool { return c.Default }))].ID
	}
	return slices.DeleteFunc(slices.Concat(h.Items, h.Storage, h.Ethernet), func(i item) bool {
		return i.Bound == "min" || i.Bound == "max" || i.Configurations != "" && !slices.Contains(strings.Fields(i.Configurations), chosen)
	})
}

var (
	powerUnits = regexp.MustCompile(`^byte\*(2|10)\^(\d{1,2})$`)
	namedUnits = map[string]uint64{"byte": 1, "bytes": 1, "kilobytes": 1 << 10, "kb": 1 << 10, "megabytes": 1 << 20, "mb": 1 << 20, "gigabytes": 1 << 30, "gb": 1 << 30}
)

// parseBytes takes a quantity and its units, such as "byte * 2^20".
func parseBytes(quantity, units string) (uint64, error) {
	name := strings.ToLower(strings.Join(strings.Fields(units), ""))
	unit := namedUnits[name]
	if m := powerUnits.FindStringSubmatch(name); m != nil {
		base, _ := strconv.ParseFloat(m[1], 64)
		exponent, _ := strconv.ParseFloat(m[2], 64)
		unit = uint64(min(math.Pow(base, exponent), 1<<63))
	}
	n, err := strconv.ParseUint(strings.TrimSpace(quantity), 10, 64)
	if high, low := bits.Mul64(n, unit); err == nil && high == 0 && low != 0 && low < 1<<60 {
		return low, nil
	}
	return 0, fmt.Errorf("found %.40q in units of %.40q, expected a size", quantity, units)
}
