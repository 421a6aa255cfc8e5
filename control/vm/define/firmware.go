package define

import (
	"slices"

	v1 "ringo/api/v1"
	"ringo/storage/part"
)

// needsUEFI reports whether the user has asked for Secure Boot.
func (p *provisioning) needsUEFI() bool {
	return slices.ContainsFunc(p.Edits, func(e v1.Edit) bool { return e.Key == "secure-boot" && e.Op == v1.EditSet && e.Value != "false" })
}

// bootsOnlyByBIOS reports whether a volume has an MBR without a FAT partition, in which UEFI would look
// for a boot loader. A disk of Hyper-V's first generation is one.
func (p *provisioning) bootsOnlyByBIOS(volume string) bool {
	pool, name, err := p.Node.Pools.Volume(volume)
	if err != nil {
		return false
	}
	disk, err := pool.Volume(name)
	if err != nil {
		return false
	}
	defer disk.Close()
	fat := []byte{0x01, 0x04, 0x06, 0x0B, 0x0C, 0x0E, 0xEF}
	table, err := part.Read(disk)
	return err == nil && table.MBR && len(table.Partitions) > 0 &&
		!slices.ContainsFunc(table.Partitions, func(p part.Partition) bool { return slices.Contains(fat, p.MBRType) })
}
