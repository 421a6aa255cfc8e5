package host

import (
	"slices"

	v1 "ringo/api/v1"
	"ringo/internal/usbdev"
	"ringo/node"
	"ringo/node/hostusb"
	"ringo/node/log"
)

var usbSpeeds = map[usbdev.Speed]string{usbdev.Low: "low", usbdev.Full: "full", usbdev.High: "high", usbdev.Super: "super"}

// DescribeUSB lists a node's USB devices, followed by the USB entries of its VMs that match no device.
func DescribeUSB(n *node.Node) []v1.USBDevice {
	var present, missing []v1.USBDevice
	for _, d := range n.USB.Devices() {
		present = append(present, v1.USBDevice{
			Port: d.Port(), ID: hostusb.ID(&d), Product: log.Printable(d.Name), Serial: log.Printable(d.Serial), Speed: usbSpeeds[d.Speed],
			Disks: n.USB.DiskNames(d), Owner: n.USB.Owner(d), Refusal: log.Printable(n.USB.Refusal(d)),
		})
	}
	for _, v := range n.VMs.List() {
		for _, a := range v.Latest().USB {
			found := false
			for i := range present {
				if d := &present[i]; a.Matches(d.ID, d.Port) {
					d.VMs, found = slices.Compact(append(d.VMs, v.Name())), true
				}
			}
			if !found {
				missing = append(missing, v1.USBDevice{Port: a.Port, ID: a.ID, VMs: []string{v.Name()}, Missing: true})
			}
		}
	}
	return append(present, missing...)
}
