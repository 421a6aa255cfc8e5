package vmexport

import (
	"archive/tar"
	"bytes"
	"crypto/sha256"
	"encoding/xml"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"time"

	"ringo/api/bundle"
	v1 "ringo/api/v1"
)

// File is the VMDK image of a disk.
type File struct {
	Size int64
	// Write writes exactly Size bytes.
	Write func(io.Writer) error
}

// CheckOVA says why an export does not fit into an OVA.
func CheckOVA(x *v1.Export) error {
	for _, d := range x.Disks {
		if d.Size > MaxVMDK || d.Sector != sector {
			return fmt.Errorf("disk %d has %s in sectors of %d bytes, and an OVA takes at most 2T in sectors of 512", d.Number, bundle.FormatSize(d.Size), d.Sector)
		}
	}
	return nil
}

// OVASize returns how many bytes WriteOVA writes. It needs only the sizes of the images.
func OVASize(x *v1.Export, images []File) int64 {
	const record = 512 // of a tar file; a header takes one, and the end two
	name := x.Definition.Name
	var size, manifest int64
	add := func(name string, n int64) {
		size += record + int64(units(uint64(n), record))*record
		manifest += int64(len(manifestLine(name, make([]byte, sha256.Size))))
	}
	add(name+".ovf", int64(len(descriptor(x, images))))
	for i, f := range images {
		add(imageName(name, i), f.Size)
	}
	add(name+".mf", manifest)
	return size + 2*record
}

func manifestLine(name string, sum []byte) string { return fmt.Sprintf("SHA256(%s)= %x\n", name, sum) }

// WriteOVA writes an appliance, with an image for each disk of an export.
func WriteOVA(to io.Writer, x *v1.Export, images []File) error {
	name, text := x.Definition.Name, descriptor(x, images)
	archive := tar.NewWriter(to)
	var manifest bytes.Buffer
	add := func(name string, f File) error {
		h := &tar.Header{Name: name, Size: f.Size, Mode: 0o644, ModTime: x.Made.Truncate(time.Second), Format: tar.FormatUSTAR}
		if f.Size >= 8<<30 { // too large for ustar
			h.Format = tar.FormatGNU
		}
		if err := archive.WriteHeader(h); err != nil {
			return err
		}
		sum := sha256.New()
		err := f.Write(io.MultiWriter(archive, sum))
		manifest.WriteString(manifestLine(name, sum.Sum(nil)))
		return err
	}
	err := add(name+".ovf", inMemory(text))
	for i := 0; i < len(images) && err == nil; i++ {
		err = add(imageName(name, i), images[i])
	}
	if err == nil {
		err = add(name+".mf", inMemory(manifest.String()))
	}
	if err != nil {
		return err
	}
	return archive.Close()
}

func inMemory(text string) File {
	return File{int64(len(text)), func(w io.Writer) error {
		_, err := io.WriteString(w, text)
		return err
	}}
}

func imageName(vm string, i int) string { return fmt.Sprintf("%s-disk%d.vmdk", vm, i) }

// lines is XML that is being written.
type lines struct {
	strings.Builder
	items int
}

// add writes a line, and escapes its arguments.
func (l *lines) add(format string, args ...any) {
	for i, a := range args {
		var escaped strings.Builder
		_ = xml.EscapeText(&escaped, fmt.Append(nil, a)) // a Builder takes all
		args[i] = escaped.String()
	}
	fmt.Fprintf(l, format+"\n", args...)
}

// coresPerSocket is VMware's extension of an item. Without it, vSphere gives each vCPU a socket.
const coresPerSocket = "vmw:CoresPerSocket"

// coresOf returns the cores of a socket in an OVA, whose sockets must all be full.
func coresOf(d *v1.Definition) int {
	if d.CoresPerSocket == 0 || d.VCPUs%d.CoresPerSocket != 0 {
		return d.VCPUs
	}
	return d.CoresPerSocket
}

// item writes a device of a CIM resource type, and returns its ID. The schema wants its elements in
// alphabetical order.
func (l *lines) item(kind int, name string, more map[string]any) int {
	l.items++
	more["ElementName"], more["InstanceID"], more["ResourceType"] = name, l.items, kind
	l.add("      <Item>")
	for _, key := range slices.Sorted(maps.Keys(more)) {
		if key == coresPerSocket {
			l.add(`        <%[1]s ovf:required="false">%[2]s</%[1]s>`, key, more[key])
		} else {
			l.add("        <rasd:%[1]s>%[2]s</rasd:%[1]s>", key, more[key])
		}
	}
	l.add("      </Item>")
	return l.items
}

func descriptor(x *v1.Export, images []File) string {
	d, l := &x.Definition, new(lines)
	l.add(`<?xml version="1.0" encoding="UTF-8"?>`)
	l.add(`<Envelope xmlns="http://schemas.dmtf.org/ovf/envelope/1" xmlns:ovf="http://schemas.dmtf.org/ovf/envelope/1"`)
	l.add(`    xmlns:rasd="http://schemas.dmtf.org/wbem/wscim/1/cim-schema/2/CIM_ResourceAllocationSettingData"`)
	l.add(`    xmlns:vssd="http://schemas.dmtf.org/wbem/wscim/1/cim-schema/2/CIM_VirtualSystemSettingData"`)
	l.add(`    xmlns:vmw="http://www.vmware.com/schema/ovf">`)
	l.add("  <References>")
	for i, f := range images {
		l.add(`    <File ovf:id="file%s" ovf:href="%s" ovf:size="%s"/>`, i, imageName(d.Name, i), f.Size)
	}
	l.add("  </References>\n  <DiskSection>\n    <Info>Disks</Info>")
	for i, disk := range x.Disks {
		l.add(`    <Disk ovf:diskId="disk%[1]s" ovf:fileRef="file%[1]s" ovf:capacity="%[2]s" ovf:format="http://www.vmware.com/interfaces/specifications/vmdk.html#streamOptimized"/>`, i, disk.Size)
	}
	l.add("  </DiskSection>\n  <NetworkSection>\n    <Info>Networks</Info>")
	var networks []string
	for _, n := range d.NICs {
		if !slices.Contains(networks, n.Network) {
			networks = append(networks, n.Network)
			l.add(`    <Network ovf:name="%s"/>`, n.Network)
		}
	}
	l.add("  </NetworkSection>\n  <VirtualSystem ovf:id=\"%[1]s\">\n    <Info>A virtual machine</Info>\n    <Name>%[1]s</Name>", d.Name)
	if d.Notes != "" {
		l.add("    <AnnotationSection>\n      <Info>Notes</Info>\n      <Annotation>%s</Annotation>\n    </AnnotationSection>", d.Notes)
	}
	id, guest := 101, "otherLinux64Guest"
	if d.OS == "windows" {
		id, guest = 1, "windows9_64Guest"
	}
	l.add("    <OperatingSystemSection ovf:id=\"%s\" vmw:osType=\"%s\">\n      <Info>The guest</Info>\n    </OperatingSystemSection>", id, guest)
	l.hardware(x)
	l.add("  </VirtualSystem>\n</Envelope>")
	return l.String()
}

// hardware has only devices that other hypervisors have too: SATA in the place of virtio, and e1000e.
func (l *lines) hardware(x *v1.Export) {
	d := &x.Definition
	l.add("    <VirtualHardwareSection>\n      <Info>Virtual hardware</Info>\n      <System>")
	l.add("        <vssd:ElementName>Virtual Hardware Family</vssd:ElementName>\n        <vssd:InstanceID>0</vssd:InstanceID>")
	l.add("        <vssd:VirtualSystemType>vmx-13</vssd:VirtualSystemType>\n      </System>")
	l.item(3, "CPUs", map[string]any{"VirtualQuantity": d.VCPUs, coresPerSocket: coresOf(d)})
	l.item(4, "Memory", map[string]any{"AllocationUnits": "byte * 2^20", "VirtualQuantity": d.Memory >> 20})
	controllers, counts := map[string]int{}, map[string]int{} // by name, and by bus
	var order []string
	for i, disk := range x.Disks {
		kind, bus, ports := "vmware.sata.ahci", "sata", 30
		if d.Disks[disk.Number].Bus == "nvme" {
			kind, bus, ports = "vmware.nvme.controller", "nvme", 15
		}
		number, port := counts[bus]/ports, counts[bus]%ports
		counts[bus]++
		name := fmt.Sprint(bus, number)
		if port == 0 {
			controllers[name] = l.item(20, fmt.Sprint("Controller ", len(controllers)), map[string]any{"Address": number, "ResourceSubType": kind})
		}
		l.item(17, fmt.Sprint("Disk ", i), map[string]any{"AddressOnParent": port, "HostResource": fmt.Sprint("ovf:/disk/disk", i), "Parent": controllers[name]})
		order = append(order, fmt.Sprintf("%s:%d", name, port))
	}
	for i, n := range d.NICs {
		l.item(10, fmt.Sprint("NIC ", i), map[string]any{"AutomaticAllocation": !n.Disconnected, "Connection": n.Network, "ResourceSubType": "E1000E"})
	}
	if len(controllers) > 1 {
		l.add(`      <vmw:ExtraConfig ovf:required="false" vmw:key="bios.hddOrder" vmw:value="%s"/>`, strings.Join(order, ","))
	}
	if d.Nested {
		l.add(`      <vmw:Config ovf:required="false" vmw:key="nestedHVEnabled" vmw:value="true"/>`)
	}
	if d.Firmware == "uefi" {
		l.add(`      <vmw:Config ovf:required="false" vmw:key="firmware" vmw:value="efi"/>`)
		l.add(`      <vmw:Config ovf:required="false" vmw:key="bootOptions.efiSecureBootEnabled" vmw:value="%s"/>`, d.SecureBoot)
	}
	l.add("    </VirtualHardwareSection>")
}
