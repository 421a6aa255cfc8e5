package main

import (
	"log"
	"os"
	"path/filepath"
	"sync"

	"ringo/internal/driverproto"
	"ringo/internal/linuxinit"
)

// enableVFs has the drivers enable all virtual functions. A card shows SR-IOV
// only if Ringo has planned virtual functions for it, and offers only that
// many. A card whose driver refuses keeps working without them.
func enableVFs(devices string) {
	files, _ := filepath.Glob(filepath.Join(devices, "*", "sriov_totalvfs"))
	for _, file := range files {
		dir := filepath.Dir(file)
		n := linuxinit.Attribute(dir, "sriov_totalvfs")
		if err := os.WriteFile(filepath.Join(dir, "sriov_numvfs"), []byte(n), 0); err != nil {
			log.Printf("%s has not enabled %s virtual functions: %v", linkName(dir, "driver"), n, err)
		}
	}
}

// hasVFs reports whether the card of an interface gets virtual functions. Such a card keeps its largest MTU: that bounds
// the MTU of its functions on some cards, and a change would reset them all.
func hasVFs(interfaceDir string) bool {
	n := linuxinit.Attribute(filepath.Join(interfaceDir, "device"), "sriov_totalvfs")
	return n != "" && n != "0"
}

// withVFs calls enableVFs before the first report. The ports are up by then, as bnxt_en requires.
func withVFs(devices string, report func([]driverproto.Port)) func([]driverproto.Port) {
	var once sync.Once
	return func(ports []driverproto.Port) {
		once.Do(func() { enableVFs(devices) })
		report(ports)
	}
}
