package main

import (
	"log"

	"ringo/cmd/driverinit/sgproxy"
)

// serveDisks is called once in a VM with a storage controller, after its driver is loaded. The VM is
// reported ready when it returns.
func serveDisks() error {
	return sgproxy.Start(log.Printf, func(err error) { log.Fatal("disks: ", err) })
}

// prepareDisks comes before the driver of a storage controller is loaded.
func prepareDisks(m *modules) error {
	if err := m.Load("sg", "sd_mod", "uio_pci_generic"); err != nil {
		return err
	}
	return sgproxy.KeepUnbound()
}
