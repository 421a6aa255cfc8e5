package v1

// VSphere holds the address and credentials of a vCenter Server or an ESXi
// host.
type VSphere struct {
	Host       string `json:"host" minLength:"1" maxLength:"260" doc:"HOST or HOST:PORT"`
	User       string `json:"user" minLength:"1" maxLength:"256"`
	Password   string `json:"password" doc:"only a warm import stores it, as a secret, until its snapshots are removed"`
	CA         string `json:"ca,omitempty" maxLength:"16384" doc:"the authority of the server's certificate, in PEM format. Default: the public ones"`
	Thumbprint string `json:"thumbprint,omitempty" maxLength:"128" doc:"in the place of ca: the SHA-256 or SHA-1 of the server's certificate"`
}

// VSphereSearch is the body of POST /v1/vsphere-searches.
type VSphereSearch struct {
	VSphere VSphere `json:"vsphere"`
	Pattern string  `json:"pattern" minLength:"1" maxLength:"1024" doc:"a VM's name or the end of its inventory path, with the wildcards * ? [a-z]"`
}

// VSphereVMs is the answer to a VSphereSearch.
type VSphereVMs struct {
	VMs       []VSphereVM           `json:"vms,omitempty"`
	Untrusted *UntrustedCertificate `json:"untrusted,omitempty" doc:"in the place of vms; the server was sent nothing"`
}

// VSphereVM is a VM of a server's inventory.
type VSphereVM struct {
	Path    string `json:"path" doc:"such as DC/vm/Production/web"`
	Running bool   `json:"running,omitempty"`
}

// UntrustedCertificate describes a server's certificate that no trusted CA has
// signed.
type UntrustedCertificate struct {
	Thumbprint string `json:"thumbprint" doc:"its SHA-256"`
	Reason     string `json:"reason"`
}

// NewImport is the body of POST /v1/vm-imports and /v1/vm-import-plans.
type NewImport struct {
	VSphere *VSphere `json:"vsphere,omitempty"`
	Share   string   `json:"share,omitempty" maxLength:"63" doc:"in the place of vsphere: a share of ringo.yaml"`
	Path    string   `json:"path" maxLength:"1024" doc:"of the VM in the inventory; or on the share, of a .vmx file, a .conf file of Proxmox VE, a disk of Hyper-V, or their folder"`
	Skip    []string `json:"skip,omitempty" maxItems:"64" doc:"the slots of the disks and CDs to leave out"`

	Warm            bool `json:"warm,omitempty" doc:"copy a VM of vSphere while it runs, by snapshots. Without shutdown the task then waits until the VM is off"`
	SyncInterval    int  `json:"sync-interval,omitempty" minimum:"0" maximum:"86400" doc:"seconds between the passes during that wait. Default: 900"`
	Shutdown        bool `json:"shutdown,omitempty" doc:"shut a running guest on vSphere down: before the copy, or with warm before the last changes"`
	ShutdownTimeout int  `json:"shutdown-timeout,omitempty" minimum:"0" maximum:"86400" doc:"seconds; the guest is never powered off. Default: 600"`

	Choices *ImportChoices `json:"choices,omitempty" doc:"without them a plan only describes the source"`
}

// The devices that an imported VM can get.
const (
	DevicesSource = "source"
	DevicesModern = "modern"
)

// ImportChoices are the user's settings for the imported VM.
type ImportChoices struct {
	Name          string            `json:"name,omitempty" maxLength:"63" doc:"default: the source's"`
	Pool          string            `json:"pool" maxLength:"63"`
	Networks      map[string]string `json:"networks,omitempty" doc:"for each network of the source: NETWORK, NETWORK:VLAN, or none. The empty key stands for all others"`
	OtherNetworks []string          `json:"other-networks,omitempty" maxItems:"1024" doc:"those of the VMs that are imported together with this one"`
	Properties    map[string]string `json:"properties,omitempty" doc:"values of OVF properties, by their keys"`
	NewIdentity   bool              `json:"new-identity,omitempty" doc:"a new UUID and new MAC addresses"`
	Devices       string            `json:"devices,omitempty" enum:"source,modern" doc:"source keeps the controllers, disk IDs, NIC models and NIC names; modern gives SATA, NVMe, virtio and e1000e, as release 0.4 did. Default: source"`
	Start         bool              `json:"start,omitempty" doc:"start the VM as soon as it is complete"`

	VCPUs    int    `json:"vcpus,omitempty" minimum:"0" doc:"this and what follows replace the source's"`
	Memory   uint64 `json:"memory,omitempty" maximum:"70368744177664" doc:"bytes"`
	OS       string `json:"os,omitempty" enum:"linux,windows"`
	Firmware string `json:"firmware,omitempty" enum:"bios,uefi"`
}

// ImportPlan describes a VM of another hypervisor. If the request has
// ImportChoices, it also describes the VM that the import would create.
type ImportPlan struct {
	AppliancePlan
	Running   bool     `json:"running,omitempty"`
	Slots     []string `json:"slots,omitempty" doc:"of the source's disks and CDs"`
	Obstacles []string `json:"obstacles,omitempty" doc:"what prevents the import"`
	Imported  bool     `json:"imported,omitempty" doc:"with choices: the node has a VM of that name with the source's UUID"`
}
