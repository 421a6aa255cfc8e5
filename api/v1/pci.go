package v1

// PCIDevice is a PCI function of the machine, or an entry of node.pci that matches none.
type PCIDevice struct {
	Address string   `json:"address"`
	ID      string   `json:"id,omitempty" doc:"vendor and product, such as 8086:10fb"`
	Class   string   `json:"class,omitempty" doc:"base class, subclass and interface, such as 010802"`
	Kind    string   `json:"kind,omitempty" doc:"the class in words"`
	Product string   `json:"product,omitempty" doc:"vendor and model in words, as far as they are known"`
	Group   *int     `json:"group,omitempty" doc:"isolation group; all its devices have one owner"`
	Reset   string   `json:"reset,omitempty" enum:"flr,d3hot,bus,none" doc:"how it is reset between owners"`
	Driver  string   `json:"driver,omitempty" doc:"Ringo's own driver that has it"`
	Owner   string   `json:"owner,omitempty" doc:"the running VM or driver VM that has it or its group"`
	Name    string   `json:"name,omitempty" doc:"in node.pci"`
	Use     string   `json:"use,omitempty" enum:"vm,driver-vm,none,node" doc:"in node.pci"`
	VMs     []string `json:"vms,omitempty" doc:"the VMs whose definitions have it"`
	Missing bool     `json:"missing,omitempty" doc:"an entry of node.pci whose device the machine lacks"`
	Refusal string   `json:"refusal,omitempty" doc:"why a VM cannot have it even if no other VM has it"`

	MaxVFs    int    `json:"max-vfs,omitempty" doc:"how many virtual functions of SR-IOV it offers"`
	VFs       int    `json:"vfs,omitempty" doc:"how many it has"`
	WantedVFs int    `json:"wanted-vfs,omitempty" doc:"vfs in node.pci, which applies at the node's start"`
	PF        string `json:"pf,omitempty" doc:"of a virtual function: the address of its physical function"`
	Remark    string `json:"remark,omitempty" doc:"why vfs differs from wanted-vfs; the namespaces of an NVMe virtual function"`
}

// PCIEntry is the body of PUT /v1/node/pci/DEVICE.
type PCIEntry struct {
	Name string `json:"name,omitempty" maxLength:"63" doc:"what VMs call it. Default: the name that it has"`
	Use  string `json:"use,omitempty" enum:"vm,driver-vm,none,node" doc:"Default: vm; with vfs, node unless it is driver-vm already"`
	VFs  *int   `json:"vfs,omitempty" minimum:"0" maximum:"256" doc:"virtual functions of SR-IOV, from the node's next start on. Default: as it is"`
}
