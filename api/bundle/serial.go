package bundle

import "strings"

// SerialOfVolume returns the serial number that a virtio disk on the volume POOL/NAME has without the key serial. It is
// "" if that key could not hold it.
func SerialOfVolume(volume string) string {
	_, name, _ := strings.Cut(volume, "/")
	if serial := name[:min(len(name), MaxSerial)]; isWord(serial) {
		return serial
	}
	return ""
}

// SerialAfterMove returns the key serial with which a disk without one looks the same on another volume; "" if it needs none.
// os and bus are as in the VM's definition.
func SerialAfterMove(os OS, bus DiskBus, from, to string) string {
	if serial := SerialOfVolume(from); bus.In(os).TakesSerialOfBackend() && serial != SerialOfVolume(to) {
		return serial
	}
	return ""
}

// SerialForNewVolume returns the key serial for a disk on a volume that is named after its VM; "" if the disk needs none. The
// names of a VM's volumes differ only at their ends, which SerialOfVolume would cut off.
func SerialForNewVolume(volume string) string {
	_, name, _ := strings.Cut(volume, "/")
	if len(name) <= MaxSerial {
		return ""
	}
	return strings.TrimLeft(name[len(name)-MaxSerial:], "-._")
}

// TakesSerial reports whether a disk on the bus can have a serial number.
func (b DiskBus) TakesSerial(serial string) bool {
	return isWord(serial) && (len(serial) <= MaxSerial || b.IsSCSI() && len(serial) <= MaxSCSISerial)
}

// MaxSMBIOSSerial is the longest string of SMBIOS 2.6.
const MaxSMBIOSSerial = 64
