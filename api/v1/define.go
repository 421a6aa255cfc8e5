package v1

import (
	"fmt"
	"strings"
)

// Problem is one thing that is wrong in a request.
type Problem struct {
	Line    int    `json:"line,omitempty" doc:"line in the submitted text, from 1"`
	Field   string `json:"field,omitempty" doc:"the key of the definition, such as disks[0].volume, or the field of the request"`
	Message string `json:"message"`
	Advice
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
	DryRun bool   `json:"dry-run,omitempty" doc:"only check the definition"`
	Force  bool   `json:"force,omitempty" doc:"treat what would keep the VM from starting as a warning, not an error"`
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
	Pool string `json:"pool,omitempty" maxLength:"63" doc:"Default: the pool of the VM's first volume, or the only pool"`
	Bus  string `json:"bus,omitempty" maxLength:"32" doc:"as in the definition. Default: that of the VM's system"`
}

// VMPatch is the body of PATCH /v1/vms/NAME.
type VMPatch struct {
	Text     string    `json:"text,omitempty" doc:"replaces the definition, before the edits"`
	Edits    []Edit    `json:"edits,omitempty" maxItems:"256" doc:"applied in their order"`
	NewDisks []NewDisk `json:"new-disks,omitempty" maxItems:"16"`
	Password string    `json:"password,omitempty" doc:"a password in plain text, whose hash becomes cloud-init.password after the edits"`
	DryRun   bool      `json:"dry-run,omitempty" doc:"only check the definition"`
	Force    bool      `json:"force,omitempty" doc:"treat what would keep the VM from starting as a warning, not an error"`
}

// Defined is a definition that was stored, or would be.
type Defined struct {
	Name     string    `json:"name"`
	Text     string    `json:"text" doc:"after a dry run without the MAC addresses and the UUID that the node chooses"`
	Warnings []Problem `json:"warnings,omitempty" doc:"what keeps the VM from starting"`
	Cautions []Problem `json:"cautions,omitempty" doc:"what else its author may not expect, such as a firewall group that no longer applies"`
	Pending  bool      `json:"pending,omitempty" doc:"a part of the change is pending until the VM's next start"`
}

// What a client uploads for a Provision.
const (
	UploadImage = "image"
	UploadISO   = "iso"
)

// NoNetwork in a Provision leaves the NIC out.
const NoNetwork = "none"

// Provision is the body of POST /v1/provision and /v1/vms/FROM/provision. It
// describes a new VM with its disk. At most one of Upload, ISO, Template and
// From is set.
type Provision struct {
	Name          string `json:"name" maxLength:"63"`
	Upload        string `json:"upload,omitempty" enum:"image,iso" doc:"a file that the client uploads to the volume that the check names, before it creates the VM"`
	FileName      string `json:"file-name,omitempty" maxLength:"255" doc:"of an uploaded ISO. The check names the volume after it; the creation takes that volume's name here. Default: NAME-iso"`
	ISO           string `json:"iso,omitempty" maxLength:"1030" doc:"an installation medium, as POOL/NAME or share:SHARE/PATH"`
	Image         string `json:"image,omitempty" maxLength:"1030" doc:"a cloud image as share:SHARE/PATH, which the node copies to the disk"`
	Template      string `json:"template,omitempty" maxLength:"127" doc:"POOL/NAME of a cloud image, of which the disk is a copy or a linked clone"`
	From          string `json:"from,omitempty" maxLength:"63" doc:"a VM or a template to clone; omitted fields keep its values"`
	Snapshot      string `json:"snapshot,omitempty" maxLength:"63" doc:"with from: clone this snapshot, without its memory"`
	Linked        bool   `json:"linked,omitempty" doc:"with from, of a template: share its data instead of copying it"`
	ShareReadOnly bool   `json:"share-read-only,omitempty" doc:"with from: the clone uses the volumes that the original only reads, and gets no copies of them"`
	KeepTPM       bool   `json:"keep-tpm,omitempty" doc:"with from: copy the TPM with its identity and keys. Default: the clone gets a new TPM"`
	Decrypt       bool   `json:"decrypt,omitempty" doc:"allow data of an encrypted pool to be stored in plaintext"`

	Memory   uint64   `json:"memory,omitempty" doc:"bytes. Default: 2 GiB"`
	VCPUs    int      `json:"vcpus,omitempty"`
	OS       string   `json:"os,omitempty"`
	Firmware string   `json:"firmware,omitempty" doc:"Default: uefi"`
	Disk     uint64   `json:"disk,omitempty" doc:"bytes. Default: the size of the image, or 32 GiB"`
	Pool     string   `json:"pool,omitempty" maxLength:"63" doc:"Default: the template's pool, or the only suitable one"`
	Network  string   `json:"network,omitempty" doc:"none: no NIC. Default: the only network for VMs"`
	VLAN     int      `json:"vlan,omitempty"`
	Address  []string `json:"address,omitempty" doc:"addresses for cloud-init. Default: DHCP"`
	Gateway  []string `json:"gateway,omitempty"`
	DNS      []string `json:"dns,omitempty"`
	User     string   `json:"user,omitempty" doc:"the account that cloud-init sets up. Default: the image's user"`
	Password string   `json:"password,omitempty" doc:"that user's password in plain text; only its hash is stored"`
	SSHKeys  []string `json:"ssh-keys,omitempty"`
	Tags     []string `json:"tags,omitempty"`
	Notes    string   `json:"notes,omitempty"`
	Edits    []Edit   `json:"edits,omitempty" maxItems:"256" doc:"any other keys"`
	Protect  bool     `json:"protect,omitempty" doc:"make it an HA VM"`
	Start    bool     `json:"start,omitempty"`

	NewDisks []NewDisk `json:"new-disks,omitempty" maxItems:"16" doc:"further disks, behind the others"`
}

// ProvisionPlan is the answer of POST /v1/provision/check.
type ProvisionPlan struct {
	Text   string `json:"text" doc:"the definition"`
	Upload string `json:"upload,omitempty" doc:"POOL/NAME of the volume that the client uploads"`
}

// Rename is the body of POST /v1/vms/NAME/rename.
type Rename struct {
	Name      string `json:"name" maxLength:"63"`
	Hibernate bool   `json:"hibernate,omitempty" doc:"until the upgrade to 0.5 is final: a VM that is on hibernates, and resumes under its new name. Afterwards it is renamed at once in any case"`
}

// Recover is the body of POST /v1/vms/NAME/recover.
type Recover struct {
	Start bool `json:"start,omitempty" doc:"also start it"`
	Force bool `json:"force,omitempty" doc:"its node is known to be off; without this, a VM is refused unless that node can be locked out of its disks"`
}

// DeleteWithDisks is the body of POST /v1/vms/NAME/delete-with-disks.
type DeleteWithDisks struct {
	Snapshots  bool `json:"snapshots,omitempty" doc:"also delete its snapshots, permanently; without this a VM with snapshots is refused"`
	DryRun     bool `json:"dry-run,omitempty" doc:"only report what would happen to the volumes"`
	DiscardTPM bool `json:"discard-tpm,omitempty" doc:"also discard its TPM, permanently; without this a VM with a TPM is refused"`
}

// DeletedVolume reports whether a volume of a deleted VM was trashed or kept.
type DeletedVolume struct {
	Name string `json:"name" doc:"POOL/NAME"`
	Kept string `json:"kept,omitempty" doc:"why the volume was kept; absent if it is in the trash"`

	ForGood bool `json:"for-good,omitempty" doc:"it does not go to the trash, since a live restore had not filled it"`
}
