package sgproxy

import (
	"os"
	"path/filepath"
)

// lunsChanged appears in the uevent by which Linux reports a target's unit
// attention about changed LUNs. Linux does not rescan by itself.
const lunsChanged = "SDEV_UA=REPORTED_LUNS_DATA_HAS_CHANGED"

// rescan has Linux look for new LUNs, and creates paths for them.
func (d *discovery) rescan() {
	scanHosts("/sys/class", d.log)
	d.scan()
}

// scanHosts scans the targets of Fibre Channel and SAS adapters. RAID
// controllers need no scan, because they announce new volumes.
func scanHosts(class string, log func(format string, args ...any)) {
	for _, transport := range []string{"fc_host", "sas_host"} {
		hosts, _ := filepath.Glob(filepath.Join(class, transport, "host*"))
		for _, dir := range hosts {
			host := filepath.Base(dir)
			removePlaceholders(class, host[len("host"):])
			if err := store(filepath.Join(class, "scsi_host", host, "scan"), "- - -"); err != nil {
				log("rescan: %v", err)
			}
		}
	}
}

// removePlaceholders removes the devices whose peripheral qualifier says that
// no unit is connected. Arrays report an unmapped LUN 0 that way. The device
// must go, because a scan skips every LUN that already has one.
func removePlaceholders(class, host string) {
	devices, _ := filepath.Glob(filepath.Join(class, "scsi_device", host+":*", "device"))
	for _, dir := range devices {
		if inquiry, _ := os.ReadFile(filepath.Join(dir, "inquiry")); len(inquiry) > 0 && inquiry[0]>>5 != 0 {
			_ = store(filepath.Join(dir, "delete"), "1") // it may have gone
		}
	}
}
