package imagefile

import (
	"bytes"
	"fmt"
	"slices"

	"ringo/api/errcode"
	"ringo/api/errcode/remedy"
	"ringo/storage/diskimage"
)

// ErrFormat says that a file is no raw disk, and has no format that is read here.
var ErrFormat = errcode.Fallback(errcode.Invalid.Suggest("the file cannot be used as a disk", remedy.ConvertOrUploadRaw))

// format is a kind of file that cannot be used as a disk as it is.
type format struct {
	name   string
	remedy string
	match  func(head []byte) bool
	// unpack gives the first bytes of what is compressed; nil for other formats.
	unpack func(head []byte) []byte
	// An upload is decompressed by codec, or converted from image, if the format has one.
	codec *codec
	image diskimage.Format
}

// ErrAppliance is the ErrFormat of an OVA, which is of no use as a raw disk either.
var ErrAppliance = errcode.WithRemedy(errcode.Invalid.Wrap(ErrFormat, ""), remedy.ImportAppliance)

const ova = "an OVA archive"

func (f *format) refusal() error {
	kind := ErrFormat
	if f.name == ova {
		kind = ErrAppliance
	}
	return fmt.Errorf("%w: it is %s; %s", kind, f.name, f.remedy)
}

func convert(driver string) string {
	return "convert it with: qemu-img convert -f " + driver + " -O qcow2 FILE disk.qcow2"
}

// at matches files with one of these signatures at an offset.
func at(offset int, signatures ...string) func([]byte) bool {
	return func(head []byte) bool {
		return len(head) > offset && slices.ContainsFunc(signatures, func(s string) bool { return bytes.HasPrefix(head[offset:], []byte(s)) })
	}
}

var (
	isQcow2 = at(0, "QFI\xfb")
	// A VHD ends with a footer; a dynamic one also begins with a copy of it.
	vhd = format{name: "a VHD image", remedy: convert("vpc"), match: at(0, "conectix"), image: diskimage.VHD}

	isDescriptor = diskimage.IsDescriptor
)

var formats = []format{
	vhd,
	{name: "a VMDK image", remedy: convert("vmdk"), match: at(0, "KDMV"), image: diskimage.VMDK},
	{name: "a differencing VMDK image, such as a snapshot", remedy: "merge it with its parent, by the descriptor: qemu-img convert -O qcow2 FILE disk.qcow2", match: at(0, "COWD", "\xbe\xba\xfe\xca\x00\x00\x00\x00")},
	{name: "the change tracking file of a VMDK image", remedy: "take the descriptor, whose name lacks -ctk", match: at(0, "\xa2\x72\x19\xf6\x01\x00\x00\x00")},
	{name: "the descriptor of a VMDK image", remedy: convert("vmdk"), match: isDescriptor},
	{name: "a tar archive with a VMDK image", remedy: "unpack it with: tar -xf FILE", match: isPackedVMDK, image: diskimage.VMDK},
	{name: "a VHDX image", remedy: convert("vhdx"), match: at(0, "vhdxfile"), image: diskimage.VHDX},
	{name: "a VDI image", remedy: convert("vdi"), match: at(64, "\x7f\x10\xda\xbe"), image: diskimage.VDI},
	{name: "a QED image", remedy: convert("qed"), match: at(0, "QED\x00")},
	{name: "a qcow image of version 1", remedy: convert("qcow"), match: at(0, "QFI\xfb\x00\x00\x00\x01")},
	{name: "a Parallels image", remedy: convert("parallels"), match: at(0, "WithoutFreeSpace", "WithouFreSpacExt")},
	{name: "a backup of Proxmox VE", remedy: "unpack its disks with: vma extract FILE FOLDER", match: at(0, "VMA\x00\x00\x00\x00\x01")},
	{name: ova, remedy: "to get its disks alone, unpack it with: tar -xf FILE", match: isOVA},
	{name: "a tar archive", remedy: "unpack it with: tar -xf FILE", match: isTar},
	{name: "a zip archive", remedy: "unpack it with: unzip FILE", match: at(0, "PK\x03\x04")},
	{name: "a 7z archive", remedy: "unpack it with: 7z x FILE", match: at(0, "7z\xbc\xaf\x27\x1c")},
	{name: "compressed by gzip", remedy: "unpack it with: gzip -dc FILE >disk.img", match: at(0, "\x1f\x8b\x08"), unpack: unpackGzip, codec: &gzipCodec},
	{name: "compressed by xz", remedy: "unpack it with: xz -dc FILE >disk.img", match: at(0, xzMagic), unpack: unpackXZ, codec: &xzCodec},
	{name: "compressed by bzip2", remedy: "unpack it with: bzip2 -dc FILE >disk.img", match: isBzip2, unpack: unpackBzip2, codec: &bzip2Codec},
	{name: "compressed by zstd", remedy: "unpack it with: zstd -dc FILE >disk.img", match: isZstd, unpack: unpackZstd, codec: &zstdCodec},
	{name: "an HTML page", remedy: downloadAgain, match: markup("<!doctype html", "<html", "<head", "<body", "<title", "<!--")},
	{name: "an XML document", remedy: downloadAgain, match: markup("<?xml", "<error")},
}

const downloadAgain = "a web server may have sent it in place of the image; look into it, and download the image again"

// recognise gives the format of a file that begins so; nil for raw and qcow2.
func recognise(head []byte) *format {
	if i := slices.IndexFunc(formats, func(f format) bool { return f.match(head) }); i >= 0 {
		return &formats[i]
	}
	return nil
}

// tailSize is the size of a VHD's footer.
const tailSize = diskimage.VHDFooterSize

// isVHDFooter tells a fixed VHD by the last bytes of the file. Old footers are one byte shorter.
func isVHDFooter(tail []byte) bool {
	return len(tail) == tailSize && (vhd.match(tail) || vhd.match(tail[1:]))
}

var isTar = at(257, "ustar\x0000", "ustar  \x00")

// isOVA matches a tar archive whose first member is an OVF descriptor.
func isOVA(head []byte) bool {
	return isTar(head) && bytes.HasSuffix(bytes.TrimRight(head[:100], "\x00"), []byte(".ovf"))
}

// isPackedVMDK matches a tar archive whose first member is a VMDK descriptor.
func isPackedVMDK(head []byte) bool { return isTar(head) && isDescriptor(head[min(512, len(head)):]) }

func isBzip2(head []byte) bool { return at(0, "BZh")(head) && at(4, "1AY&SY")(head) }

func isZstd(head []byte) bool { return at(0, zstdMagic)(afterSkippable(head)) }

// markup matches text that begins with one of these tags, in any case.
func markup(tags ...string) func([]byte) bool {
	return func(head []byte) bool {
		text := bytes.TrimLeft(bytes.TrimPrefix(head, []byte("\ufeff")), " \t\r\n")
		return at(0, tags...)(bytes.ToLower(text[:min(len(text), 16)]))
	}
}
