package limits

// Disk images and archives
//
// The tables and blocks of an image may take no more bytes than its file has.
const (
	// The window of an xz or zstd file. It is enough for `zstd --long` and
	// `zstd --ultra`.
	DecompressionWindow = 128 * MiB
	// The L1 table of a qcow2 image, and its refcount table.
	Qcow2Table = 2 * MiB
	// Backing files below a qcow2 image.
	Qcow2Chain = 16
	// A VMDK descriptor.
	VMDKDescriptor = 1 * MiB
	// Images in the chain of a disk with snapshots.
	ChainImages = 64
	// Extents of a VMDK image.
	VMDKExtents = 4000
	// Members of a tar archive, such as an OVA.
	ArchiveMembers = 4001
	// The headers of a member of a tar archive, with its extended attributes.
	ArchiveHeader = 512 * KiB
	// Bytes of a file's name in an archive, a VMDK descriptor or an OVF descriptor.
	FileName = 255
)

// OVF appliances
const (
	// A descriptor.
	OVFDescriptor = 16 * MiB
	// XML nodes of a descriptor: elements, attributes, comments and pieces of text.
	OVFNodes = 500_000
	// Depth of its elements.
	OVFDepth = 64
	// Attributes of an element.
	OVFAttributes = 256
	// The part of an attribute's value, or of an element's text, that is used. Longer ones, such as licenses, are accepted.
	OVFValue = 8 * KiB
	// Elements for VMs, hardware sections, devices, disks, files and properties, in all configurations together.
	OVFRecords = 16_384
	// Devices of the default configuration.
	OVFDevices = 1024
	// Disks and CD drives among them, and entries of the `DiskSection`.
	OVFDisks = 128
	// Properties of a VM.
	OVFProperties = 4096
	// Their keys and values together.
	OVFEnvironment = 256 * KiB
	// Chunks of a file.
	OVFChunks = 4096
	// A manifest.
	OVFManifest = 4 * MiB
	// Checksums in a manifest.
	OVFChecksums = 16_384
)

// VMware's .vmx files
const (
	// A .vmx file.
	VMXFile = 4 * MiB
	// Its lines.
	VMXLines = 16_384
)

// Imports by a node
const (
	// A .vmx file or a configuration of Proxmox VE.
	NodeVMXFile = 1 * MiB
	// Files of a VM, and entries of its folder.
	ImportFiles = 8192
	// Bytes of a file's path.
	ImportPath = 1024
)

// vSphere servers
const (
	// An answer to `ringoctl`.
	VSphereAnswer = 64 * MiB
	// An answer to a node.
	VSphereNodeAnswer = 2 * MiB
	// VMs and folders of an inventory.
	VSphereObjects = 60_000
)
