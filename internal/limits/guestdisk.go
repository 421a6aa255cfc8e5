package limits

// A guest's disk, when the node boots a kernel from it
const (
	// The entries of a GPT.
	GPTEntries = 1 * MiB
	// The metadata of an LVM volume group.
	LVMText = 1 * MiB
	// Sections and values in it.
	LVMNodes = 50_000
	// Metadata that is read of all ext2, ext3 and ext4 file systems of a disk.
	Ext4Metadata = 64 * MiB
	// What is read of their journals.
	Ext4Journals = 1280 * MiB
	// A directory.
	Ext4Directory = 16 * MiB
	// Names in a directory that is listed.
	Ext4Names = 65_536
	// Symbolic links in a path.
	Ext4Links = 40
	// A file of a boot configuration.
	BootConfig = 1 * MiB
	// An `extlinux.conf`.
	ExtlinuxConfig = 64 * KiB
	// Words in all files of a GRUB configuration.
	GRUBWords = 100_000
	// Commands and loop iterations that it runs.
	GRUBSteps = 20_000
	// Depth of its blocks.
	GRUBNesting = 64
	// Its menu entries.
	GRUBMenu = 4096
	// Entries of the Boot Loader Specification in a directory.
	BootEntries = 256
	// Program headers of an ELF kernel.
	ELFSegments = 128
)
