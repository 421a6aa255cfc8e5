package pathspeed

// The values of the option volume for the job mirror. Both have checksums, and a copy on each of two disks.
const (
	Mirrored  = "mirrored"
	Encrypted = "encrypted"
)

// MirrorModules lists the modules that Linux needs for these volumes, in the
// order of loading.
var MirrorModules = []string{"crc32c-intel", "aesni-intel", "nvme", "dm-integrity", "raid1", "dm-raid", "dm-crypt"}
