package main

import (
	"cmp"
	"errors"
	"log"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"ringo/internal/linuxinit"
)

// parameters maps kernel modules to the parameters with which they are loaded.
var parameters = map[string]string{
	"sg":       "allow_dio=1",
	"scsi_mod": "scan=sync", // a driver's load returns when its disks are known

	// Forwarded frames have no socket that waits for them, so they need no transmit interrupt.
	"virtio_net": "napi_tx=0",

	// An assigned device has no INTx.
	"mptbase": "mpt_msi_enable_sas=1 mpt_msi_enable_fc=1",
	"aacraid": "msi=1",
	"3w_9xxx": "use_msi=1",
	"3w_sas":  "use_msi=1",
}

// companions maps kernel modules to those that they would have modprobe load.
var companions = map[string][]string{
	"libcrc32c": {"crc32c_generic"},
	"r8169":     {"realtek"},
}

// upperHalves are loaded after a module, and drive the ports that it registers.
var upperHalves = map[string]string{"mlx4_core": "mlx4_en"}

// modules loads the modules of the pack.
type modules struct {
	*linuxinit.Modules
	aliases string
}

func readModules(dir string) (*modules, error) {
	m, err := linuxinit.ReadModules(dir)
	if err != nil {
		return nil, err
	}
	m.Parameters, m.Companions = parameters, companions
	aliases, err := os.ReadFile(filepath.Join(dir, "aliases"))
	return &modules{m, string(aliases)}, err
}

// driversOf returns the modules that name a modalias.
func (m *modules) driversOf(modalias string) (names []string) {
	for line := range strings.Lines(m.aliases) {
		pattern, name, _ := strings.Cut(line[:len(line)-1], " ")
		if prefix, _, _ := strings.Cut(pattern, "*"); !strings.HasPrefix(modalias, prefix) {
			continue
		}
		if ok, _ := path.Match(pattern, modalias); ok && !slices.Contains(names, name) {
			names = append(names, name)
		}
	}
	return names
}

// loadDrivers loads the drivers of the PCI devices, and what serves their kinds. A device that no
// driver takes is an error if no other has one.
func (m *modules) loadDrivers(devices string) (nics, storage bool, err error) {
	entries, err := os.ReadDir(devices)
	if err != nil {
		return false, false, err
	}
	var probed []string
	for _, e := range entries {
		dir := filepath.Join(devices, e.Name())
		names := m.driversOf(linuxinit.Attribute(dir, "modalias"))
		if len(names) == 0 {
			continue
		}
		var serving []string
		if strings.HasPrefix(linuxinit.Attribute(dir, "class"), "0x02") {
			nics, serving = true, []string{"virtio_net", "sch_ingress", "cls_matchall", "act_mirred"}
		} else {
			if err := prepareDisks(m); err != nil {
				return false, false, err
			}
			storage = true
		}
		for _, name := range names {
			serving = append(serving, name, cmp.Or(upperHalves[name], name))
		}
		if err := m.Load(serving...); err != nil {
			return false, false, err
		}
		probed = append(probed, dir)
	}
	bound := false
	for _, dir := range probed {
		if linkName(dir, "driver") != "" {
			bound = true
		} else {
			log.Printf("the driver has refused the device %s:%s", linuxinit.Attribute(dir, "vendor"), linuxinit.Attribute(dir, "device"))
		}
	}
	if !bound {
		return false, false, errors.New("no driver has taken a device")
	}
	return nics, storage, nil
}

// linkName returns the last element of a symbolic link's target, or "".
func linkName(dir, name string) string {
	target, err := os.Readlink(filepath.Join(dir, name))
	if err != nil {
		return ""
	}
	return filepath.Base(target)
}
