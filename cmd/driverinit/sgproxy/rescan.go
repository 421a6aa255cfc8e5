package sgproxy

import (
	"os"
	"path/filepath"
)

// lunsChanged is in the uevent with which Linux passes a target's unit attention on. It does not act on it.
const lunsChanged = "SDEV_UA=REPORTED_LUNS_DATA_HAS_CHANGED"

// rescan has Linux look for new LUNs, and makes paths of them.
func (d *discovery) rescan() {
	scanHosts("/sys/class", d.log)
	d.scan()
}

// scanHosts scans the targets of Fibre Channel and SAS adapters. RAID controllers announce new volumes.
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

// removePlaceholders removes the devices whose peripheral qualifier says that no unit is connected, as
// arrays report an unmapped LUN 0. A scan skips the LUNs that have a device.
func removePlaceholders(class, host string) {
	devices, _ := filepath.Glob(filepath.Join(class, "scsi_device", host+":*", "device"))
	for _, dir := range devices {
		if inquiry, _ := os.ReadFile(filepath.Join(dir, "inquiry")); len(inquiry) > 0 && inquiry[0]>>5 != 0 {
			_ = store(filepath.Join(dir, "delete"), "1") // it may have gone
		}
	}
}
