package v1

// ApplianceFile is a member of an OVA archive.
type ApplianceFile struct {
	Name string `json:"name" maxLength:"255"`
	Size uint64 `json:"size" doc:"bytes"`
	Head []byte `json:"head,omitempty" doc:"all of the descriptor and the manifest; the first 128 bytes of any other file"`
}

// ApplianceChoices are what the user decides of an import.
type ApplianceChoices struct {
	Name       string            `json:"name" minLength:"1" maxLength:"63"`
	Pool       string            `json:"pool" maxLength:"63"`
	Networks   map[string]string `json:"networks,omitempty" doc:"for each network of the appliance: NETWORK, NETWORK:VLAN, or none"`
	Properties map[string]string `json:"properties,omitempty" doc:"values of OVF properties, by their keys. Default: the descriptor's"`
	Autostart  bool              `json:"autostart,omitempty"`
	Devices    string            `json:"devices,omitempty" enum:"source,modern" doc:"source keeps the controllers, disk IDs, NIC models and NIC names; modern gives SATA, NVMe, virtio and e1000e, as release 0.4 did. Default: source"`
}

// NewAppliancePlan is the body of POST /v1/appliance-plans.
type NewAppliancePlan struct {
	Files   []ApplianceFile   `json:"files" minItems:"1" maxItems:"1024"`
	Choices *ApplianceChoices `json:"choices,omitempty" doc:"without them the answer only describes the appliance"`
}

// AppliancePlan describes an appliance, and says how to import it.
type AppliancePlan struct {
	Name        string              `json:"name" doc:"a VM's name that is made of the appliance's; may be empty"`
	Annotation  string              `json:"annotation,omitempty"`
	VCPUs       int                 `json:"vcpus"`
	Memory      uint64              `json:"memory" doc:"bytes"`
	OS          string              `json:"os"`
	Firmware    string              `json:"firmware"`
	SecureBoot  bool                `json:"secure-boot,omitempty"`
	TPM         bool                `json:"tpm,omitempty"`
	Disks       []uint64            `json:"disks,omitempty" doc:"the size of each, in bytes; that of its file if the descriptor gives none"`
	Networks    []string            `json:"networks,omitempty"`
	Isolated    []string            `json:"isolated-networks,omitempty" doc:"those of networks that did not reach the LAN; they have no default"`
	Properties  []ApplianceProperty `json:"properties,omitempty" doc:"those that the user may set"`
	Notes       []string            `json:"notes,omitempty" doc:"what is left out or changed"`
	Advised     []AdvisedText       `json:"advised,omitempty" doc:"the notes and obstacles that end with advice for ringoctl"`
	DeviceNotes map[string][]string `json:"device-notes,omitempty" doc:"without choices: what the guest will notice, for each value of devices. With choices that is in notes"`

	Text    string            `json:"text,omitempty" doc:"with choices: the definition, for POST /v1/definitions"`
	Volumes []ApplianceVolume `json:"volumes,omitempty" doc:"with choices: what the client makes before that"`
}

// ApplianceProperty is an OVF property.
type ApplianceProperty struct {
	Key         string   `json:"key"`
	Label       string   `json:"label,omitempty"`
	Description string   `json:"description,omitempty"`
	Type        string   `json:"type,omitempty" doc:"such as string, boolean or uint16"`
	Default     string   `json:"default,omitempty"`
	Required    bool     `json:"required,omitempty"`
	Password    bool     `json:"password,omitempty"`
	Choices     []string `json:"choices,omitempty"`
}

// ApplianceVolume is a volume of an import. Without files and content it is empty.
type ApplianceVolume struct {
	Name     string   `json:"name" doc:"POOL/NAME"`
	Files    []string `json:"files,omitempty" doc:"the members to upload, one after the other, as one file"`
	Checksum string   `json:"checksum,omitempty" doc:"for the upload"`
	Content  []byte   `json:"content,omitempty" doc:"the file to upload: the CD with the OVF properties"`
	Size     uint64   `json:"size,omitempty" doc:"bytes; a volume that is smaller after its upload must grow to this"`
}
