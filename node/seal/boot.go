package seal

import (
	"ringo/storage/medium"
)

// Boot is what a node has made of the bundle that its boot loader has passed.
type Boot struct {
	// Passed is the archive as it lies on the boot disks.
	Passed []byte
	// Archive is the node's bundle in plaintext; nil if the node is locked.
	Archive []byte

	// The other fields are zero unless the bundle is sealed.
	Sealed *Bundle
	Slot   Slot
	Key    *Key  // nil if the node is locked
	Locked error // why the bundle cannot be opened
}

// OpenBoot unseals what a boot loader has passed, if that is a sealed bundle. tpm may be nil.
func OpenBoot(file []byte, tpm TPM) Boot {
	var b Boot
	b.Passed, b.Slot = medium.SplitKeySlot(file)
	if b.Sealed, b.Locked = Parse(b.Passed); b.Locked != nil {
		return b
	}
	if b.Sealed == nil {
		b.Archive = b.Passed
		return b
	}
	key, err := b.Slot.Open(tpm)
	if err == nil {
		b.Archive, err = b.Sealed.Open(key)
	}
	if err != nil {
		b.Locked = err
		return b
	}
	b.Key = key
	return b
}
