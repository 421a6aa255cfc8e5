package readertest

import (
	"fmt"
	"io/fs"
	"slices"
	"strings"
	"testing"

	"ringo/config/ovf"
	"ringo/internal/charset"
	"ringo/internal/limits"
	"ringo/storage/diskimage"
)

// importAppliance reads and verifies a.ovf, which may be an archive.
func importAppliance(t *testing.T, files map[string][]byte) (int64, error) {
	a, err := ovf.Read("a.ovf", func(name string) (diskimage.File, error) {
		if content, ok := files[name]; ok {
			return diskimage.FileOf(content), nil
		}
		return diskimage.File{}, fmt.Errorf("%s: %w", name, fs.ErrNotExist)
	}, charset.ToUTF8)
	if err != nil {
		return 0, err
	}
	return 0, a.Verify(t.Context(), func(uint64, uint64) {})
}

// descriptor is a VM with memory, with more text before it, in it and among its items. Without that
// it has 8 XML nodes.
func descriptor(before, inside, items string) string {
	return "<Envelope>" + before + "<VirtualSystem>" + inside + "<VirtualHardwareSection>" +
		"<Item><ResourceType>4</ResourceType><VirtualQuantity>8</VirtualQuantity></Item>" + items + "</VirtualHardwareSection></VirtualSystem></Envelope>"
}

func numbered(format string, n int) string {
	var b strings.Builder
	for i := range n {
		fmt.Fprintf(&b, format, i)
	}
	return b.String()
}

const diskItem = "<Item><ResourceType>17</ResourceType><HostResource>ovf:/file/f</HostResource></Item>"

func descriptorInputs() []input {
	repeat, long := strings.Repeat, strings.Repeat("a", 256*kib)
	before := func(name string, make func() string, says string) input {
		return text(name, func() string { return descriptor(make(), "", "") }, says)
	}
	return slices.Concat(
		aroundText("depth", limits.OVFDepth, func(n int) string { return descriptor(repeat("<a>", n-1)+repeat("</a>", n-1), "", "") }, "64 levels"),
		aroundText("attributes", limits.OVFAttributes, func(n int) string { return descriptor("<a"+numbered(` b%d="'>"`, n)+"/>", "", "") }, "256 attributes"),
		aroundText("devices", limits.OVFDevices, func(n int) string { return descriptor("", "", repeat("<Item/>", n-1)) }, "at most 1024"),
		aroundText("records", limits.OVFRecords, func(n int) string { return descriptor("", "", repeat(`<Item bound="min"/>`, n-3)) }, "16384 devices"),
		allLong(aroundText("nodes", limits.OVFNodes, func(n int) string { return descriptor(repeat("<a/>", n-8), "", "") }, "500000 XML nodes")),
		allLong(aroundText("length", limits.OVFDescriptor, func(n int) string {
			return descriptor("<a>"+repeat("w", n-len(descriptor("<a></a>", "", "")))+"</a>", "", "")
		}, "the limit is 16 MiB")),
		[]input{
			before("a mebibyte of attributes", func() string { return "<a" + repeat(` b=""`, mib/5) + "/>" }, "256 attributes"),
			before("a mebibyte of nesting", func() string { return repeat("<a>", mib/3) }, "64 levels"),
			before("a mebibyte of VMs", func() string { return repeat("<VirtualSystem/>", mib/16) }, "16384 devices"),
			before("a long element", func() string { return "<" + long + ">" }, "syntax error"),
			before("a long entity", func() string { return "&" + long + ";" }, "syntax error"),
			before("comments", func() string { return repeat("<!---->", 2*mib) }, "500000 XML nodes").long(),
			text("a long file name", func() string {
				return descriptor(`<References><File id="f" href="`+long+`"/></References>`, "", diskItem)
			}, "more than 255 bytes"),
			text("a long license and many properties", func() string {
				return descriptor("", "<EulaSection><License>"+repeat("Terms &amp; conditions.\n", 20_000)+"</License></EulaSection><ProductSection>"+
					numbered("\n<Property key=\"k%d\" type=\"string\" userConfigurable=\"true\" value=\"v\">\n<Label>L</Label>\n<Description>D</Description>\n</Property>", 2000)+
					"</ProductSection>", "")
			}, accepted),
			text("a long class of many properties for many devices", func() string {
				return descriptor("", `<ProductSection class="`+long+`">`+numbered(`<Property key="%d" value="1"/>`, 5000)+"</ProductSection>",
					repeat("<Item><ResourceType>3</ResourceType><VirtualQuantity>${4999}</VirtualQuantity></Item>", 1000))
			}, accepted),
			text("many adapters for many NICs", func() string {
				return descriptor("", "<Machine><Hardware><Network>"+repeat(`<Adapter enabled="TRUE"/>`, 10_000)+"</Network></Hardware></Machine>",
					repeat("<Item><ResourceType>10</ResourceType></Item>", 1000))
			}, accepted),
		},
	)
}

// chunkedAppliance has disks that all name one file in chunks.
func chunkedAppliance(t *testing.T, disks, chunks int) []byte {
	members := []member{
		{"a.ovf", []byte(descriptor(`<References><File id="f" href="d" chunkSize="1"/></References>`, "", strings.Repeat(diskItem, disks)))},
		{"a.mf", []byte(numbered("SHA1(d.%09d)= 11f6ad8ec52a2984abaafd7c3b516503785c2072\n", chunks))},
	}
	for n := range chunks {
		members = append(members, member{fmt.Sprintf("d.%09d", n), same(1)})
	}
	return archive(t, members...)
}

func applianceReaders() []reader {
	packages, plain := []string{"config/ovf"}, []byte(descriptor("", "", ""))
	read := func(t *testing.T, file []byte, _ int64) (int64, error) {
		return importAppliance(t, map[string][]byte{"a.ovf": file})
	}
	return []reader{
		{
			name: "OVF descriptor", packages: packages, read: read, fixed: 16 * mib, perByte: 300, ceiling: 360 * mib,
			sound: func(*testing.T) []byte { return plain }, inputs: descriptorInputs(),
		},
		{
			name: "OVA", packages: packages, read: read, fixed: 8 * mib, perByte: 8,
			sound: func(t *testing.T) []byte { return chunkedAppliance(t, 2, 3) },
			inputs: slices.Concat(
				around("disks of many chunks", limits.OVFDisks, func(t *testing.T, n int) []byte { return chunkedAppliance(t, n, 2000) }, "at most 128"),
				around("members", limits.ArchiveMembers, func(t *testing.T, n int) []byte { return chunkedAppliance(t, 1, n-2) }, "more than 4001 members"),
			),
		},
		{
			name: "OVF manifest", packages: packages, fixed: 16 * mib, perByte: 16,
			read: func(t *testing.T, file []byte, _ int64) (int64, error) {
				return importAppliance(t, map[string][]byte{"a.ovf": plain, "a.mf": file})
			},
			sound: func(*testing.T) []byte { return []byte("SHA1(b)= 00\n") },
			inputs: slices.Concat(
				aroundText("checksums", limits.OVFChecksums, func(n int) string { return numbered("SHA1(%d)= 00\n", n) }, "more than 16384"),
				aroundText("length", limits.OVFManifest, func(n int) string { return strings.Repeat(" ", n) }, "the limit is 4 MiB"),
			),
		},
	}
}
