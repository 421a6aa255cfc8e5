package limits

// Files that ringoctl reads
//
// A pipe or a device is read no further than the limit. Disk images are streamed, and have none.
const (
	// A ringo.yaml, a VM's definition, a certificate, a file of SSH keys, or a file with a secret.
	TextFile = 1 * MiB
	// A file in the folder of keys, and the users of `user import`.
	KeysFile = 16 * MiB
	// The image of `cluster update`.
	ImageFile = 128 * MiB
	// A bundle.
	BundleFile = 16 * GiB
	// A file that goes into a bundle. The cpio format holds no larger one.
	BundleMember = 4 * GiB
	// A pipe or a device that goes into a bundle.
	BundleStream = 256 * MiB
	// Files and folders of microcode beside a ringo.yaml.
	MicrocodeFiles = 4096
)

// Backups
const (
	// A manifest. That is enough for 2 PiB of disks.
	BackupManifest = 64 * MiB
	// JSON objects in a manifest.
	BackupObjects = 32_768
	// JSON values in a manifest. A disk takes one for each 4 GiB.
	BackupValues = 1_000_000
	// The file of a chunk, which holds 1 MiB of a disk. A longer one counts as damaged.
	BackupChunk = 1088 * KiB
)
