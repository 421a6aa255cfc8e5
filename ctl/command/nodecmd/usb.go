package nodecmd

import (
	"strings"

	"github.com/spf13/cobra"

	"ringo/api/client"
	"ringo/api/v1"
	"ringo/ctl/cli"
)

// NewUSB returns ringoctl usb.
func NewUSB() *cobra.Command {
	table := cli.TableOf((*client.Client).Node, client.Node.USB, []any{"PORT", "ID", "PRODUCT", "SPEED", "DISKS", "OWNER", "REMARK"}, usbRow)
	return table.Group("usb", "list the host's USB devices; vm set --add-usb gives one to a VM", "list the machine's USB devices, their owners, and why VMs cannot have them")
}

func usbRow(d *v1.USBDevice) []any {
	var remarks []string
	if len(d.VMs) > 0 {
		remarks = append(remarks, "assigned to "+strings.Join(d.VMs, ", "))
	}
	if d.Missing {
		remarks = append(remarks, "not plugged in")
	} else if d.Refusal != "" {
		remarks = append(remarks, d.Refusal)
	}
	return []any{d.Port, d.ID, d.Product, d.Speed, strings.Join(d.Disks, ", "), d.Owner, strings.Join(remarks, "; ")}
}
