package v1

// USBDevice is a USB device of the machine. If Missing is set, it is instead an
// entry in a VM's list usb that matches no device.
type USBDevice struct {
	Port    string   `json:"port,omitempty" doc:"the controller's PCI address, its port, and those of hubs"`
	ID      string   `json:"id,omitempty" doc:"vendor and product, such as 0403:6001"`
	Product string   `json:"product,omitempty" doc:"as the device reports it"`
	Serial  string   `json:"serial,omitempty" doc:"as the device reports it"`
	Speed   string   `json:"speed,omitempty" enum:"low,full,high,super"`
	Disks   []string `json:"disks,omitempty" doc:"its names among the node's disks, while no VM has it"`
	Owner   string   `json:"owner,omitempty" doc:"the running VM that has it"`
	VMs     []string `json:"vms,omitempty" doc:"the VMs whose definitions select it"`
	Missing bool     `json:"missing,omitempty" doc:"an entry of a VM's usb whose device is not plugged in"`
	Refusal string   `json:"refusal,omitempty" doc:"why a VM cannot have it even if no other VM has it"`
}
