package v1

import (
	"fmt"
	"strings"
)

// Problem is one thing that is wrong in a request.
type Problem struct {
	Line    int    `json:"line,omitempty" doc:"in the text that was sent, from 1"`
	Field   string `json:"field,omitempty" doc:"the key of the definition, such as disks[0].volume, or the field of the request"`
	Message string `json:"message"`
}

// String returns "line 3: memory: ...".
func (p Problem) String() string {
	text := strings.TrimPrefix(p.Field+": "+p.Message, ": ")
	if p.Line > 0 {
		return fmt.Sprintf("line %d: %s", p.Line, text)
	}
	return text
}

// NewDefinition is the body of POST /v1/definitions.
type NewDefinition struct {
	Text   string `json:"text" doc:"an entry of vms in ringo.yaml"`
	DryRun bool   `json:"dry-run,omitempty" doc:"only check it"`
	Force  bool   `json:"force,omitempty" doc:"what would keep the VM from starting is a warning, not an error"`
}

// Operations of an Edit.
const (
	EditSet    = "set"
	EditAdd    = "add"
	EditRemove = "remove"
)

// Edit changes one key of a definition.
type Edit struct {
	Op    string `json:"op" enum:"set,add,remove" doc:"add appends to a list; remove deletes the key, or with a value the entry of the list that has it"`
	Key   string `json:"key" maxLength:"255" doc:"such as memory, cloud-init.hostname or disks[0].iops"`
	Value string `json:"value,omitempty" doc:"as in ringo.yaml, without quotes"`
	YAML  bool   `json:"yaml,omitempty" doc:"the value is a list or a mapping in YAML or JSON"`
}

// NewDisk is a disk on a new, empty volume.
type NewDisk struct {
	Size uint64 `json:"size" minimum:"1" doc:"bytes"`
	Pool string `json:"pool,omitempty" maxLength:"63" doc:"nothing: that of the VM's first volume, or the only one"`
}

// VMPatch is the body of PATCH /v1/vms/NAME.
type VMPatch struct {
	Text     string    `json:"text,omitempty" doc:"replaces the definition, before the edits"`
	Edits    []Edit    `json:"edits,omitempty" maxItems:"256" doc:"applied in their order"`
	NewDisks []NewDisk `json:"new-disks,omitempty" maxItems:"16"`
	DryRun   bool      `json:"dry-run,omitempty" doc:"only check it"`
	Force    bool      `json:"force,omitempty" doc:"what would keep the VM from starting is a warning, not an error"`
}

// Defined is a definition that was stored, or would be.
type Defined struct {
	Name     string    `json:"name"`
	Text     string    `json:"text" doc:"after a dry run without the MAC addresses and the UUID that the node chooses"`
	Warnings []Problem `json:"warnings,omitempty" doc:"what keeps the VM from starting"`
	Pending  bool      `json:"pending,omitempty" doc:"a part of it waits for the VM's next start"`
}

// What a client uploads for a Provision.
const (
	UploadImage = "image"
	UploadISO   = "iso"
)

// NoNetwork in a Provision leaves the NIC out.
const NoNetwork = "none"

// Provision is the body of POST /v1/provision: a new VM with its disk. It has at most one of Upload,
// ISO, Template and From.
type Provision struct {
	Name     string `json:"name" maxLength:"63"`
	Upload   string `json:"upload,omitempty" enum:"image,iso" doc:"the client uploads this to the volume that the check names, before it asks for the VM"`
	ISO      string `json:"iso,omitempty" maxLength:"127" doc:"POOL/NAME of an installation medium"`
	Template string `json:"template,omitempty" maxLength:"127" doc:"POOL/NAME of a cloud image, of which the disk is a copy or a linked clone"`
	From     string `json:"from,omitempty" maxLength:"63" doc:"a stopped or paused VM to clone; what is left out below stays as it has it"`

	Memory   uint64   `json:"memory,omitempty" doc:"bytes; nothing: 2 GiB"`
	VCPUs    int      `json:"vcpus,omitempty"`
	OS       string   `json:"os,omitempty"`
	Firmware string   `json:"firmware,omitempty" doc:"nothing: uefi"`
	Disk     uint64   `json:"disk,omitempty" doc:"bytes; nothing: the size of the image, or 32 GiB"`
	Pool     string   `json:"pool,omitempty" maxLength:"63" doc:"nothing: that of the template, or the only one that fits"`
	Network  string   `json:"network,omitempty" doc:"nothing: the only one for VMs; none: no NIC"`
	VLAN     int      `json:"vlan,omitempty"`
	Address  []string `json:"address,omitempty" doc:"for cloud-init; nothing: DHCP"`
	Gateway  []string `json:"gateway,omitempty"`
	DNS      []string `json:"dns,omitempty"`
	SSHKeys  []string `json:"ssh-keys,omitempty"`
	Tags     []string `json:"tags,omitempty"`
	Notes    string   `json:"notes,omitempty"`
	Edits    []Edit   `json:"edits,omitempty" maxItems:"256" doc:"any other keys"`
	Protect  bool     `json:"protect,omitempty" doc:"make it an HA VM"`
	Start    bool     `json:"start,omitempty"`
}

// ProvisionPlan is the answer of POST /v1/provision/check.
type ProvisionPlan struct {
	Text   string `json:"text" doc:"the definition"`
	Upload string `json:"upload,omitempty" doc:"POOL/NAME of the volume that the client uploads"`
}

// Rename is the body of POST /v1/vms/NAME/rename.
type Rename struct {
	Name string `json:"name" maxLength:"63"`
}

// DeleteWithDisks is the body of POST /v1/vms/NAME/delete-with-disks.
type DeleteWithDisks struct {
	Snapshots bool `json:"snapshots,omitempty" doc:"delete its snapshots too, for good; without this a VM that has some is refused"`
	DryRun    bool `json:"dry-run,omitempty" doc:"only say what would become of the volumes"`
}

// DeletedVolume is what became of a volume of a deleted VM.
type DeletedVolume struct {
	Name string `json:"name" doc:"POOL/NAME"`
	Kept string `json:"kept,omitempty" doc:"why it stays; nothing: it is in the trash"`
}
