package vmcmd

import (
	"context"
	"fmt"

	"ringo/api/bundle"
	"ringo/api/client"
	"ringo/api/v1"
)

// usbWarnings warns of each USB device for which a VM has to wait. This also
// reveals a mistyped ID.
func usbWarnings(ctx context.Context, c *client.Client, name string) (warnings []string) {
	v, err := c.VMs().Get(ctx, name)
	var devices []v1.USBDevice
	if err == nil {
		if at := nodesOf(ctx, c, name); len(at) == 1 {
			c = c.On(at[0])
		}
		devices, err = c.Node().USB(ctx)
	}
	if err != nil {
		return []string{"cannot check that the USB devices are plugged in: " + err.Error()}
	}
	for _, entry := range v.Latest().USB {
		wanted := bundle.AssignedUSB(entry)
		if why := usbUnavailable(devices, wanted, name); why != "" {
			warnings = append(warnings, fmt.Sprintf("the USB device %v %s", wanted, why))
		}
	}
	return warnings
}

// usbUnavailable returns why vm cannot have the wanted device now. It returns
// "" if a matching device is free, or is already the VM's.
func usbUnavailable(devices []v1.USBDevice, wanted bundle.AssignedUSB, vm string) string {
	why := "is not plugged in; " + vm + " gets it when it is"
	for _, d := range devices {
		switch {
		case d.Missing || !wanted.Matches(d.ID, d.Port):
		case d.Owner != "" && d.Owner != vm:
			why = "is in use by VM " + d.Owner + "; " + vm + " gets it when it is free"
		case d.Refusal != "":
			why = "cannot be assigned: " + d.Refusal
		default:
			return ""
		}
	}
	return why
}
