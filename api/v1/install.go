package v1

import "net/url"

// Install is the query of /v1/node/install.
type Install struct {
	Disk    string `query:"disk" required:"true" maxLength:"127" doc:"a whole disk, by a name of /v1/disks"`
	Mirror  string `query:"mirror" maxLength:"127" doc:"a second whole disk, which gets a copy of the boot medium, of node.state and of the pool"`
	Erase   bool   `query:"erase" doc:"allow a disk that holds data, which is destroyed"`
	TPM     bool   `query:"tpm" doc:"encrypt the bundle, node.state and the pool, with a key that is sealed to the machine's TPM"`
	Pool    string `query:"pool" maxLength:"63" doc:"name of the pool. Default: main"`
	Network string `query:"network" maxLength:"63" doc:"for an adopted node: name of the network on the NIC that receives this request. Default: lan"`
	Address string `query:"address" maxLength:"63" doc:"the node's address on that network, such as 192.168.1.11/24. Default: DHCP"`
	Gateway string `query:"gateway" maxLength:"63"`
	DNS     string `query:"dns" maxLength:"63"`
}

// Encode returns the query of a URL.
func (i Install) Encode() string {
	v := url.Values{}
	for key, text := range map[string]string{"disk": i.Disk, "mirror": i.Mirror, "pool": i.Pool, "network": i.Network, "address": i.Address, "gateway": i.Gateway, "dns": i.DNS} {
		if text != "" {
			v.Set(key, text)
		}
	}
	if i.Erase {
		v.Set("erase", "true")
	}
	if i.TPM {
		v.Set("tpm", "true")
	}
	return v.Encode()
}

// InstallPlan describes the changes that an installation makes to a disk.
type InstallPlan struct {
	Disk   string   `json:"disk" doc:"name, size, model and serial number"`
	Erases []string `json:"erases" doc:"the disk's current content; no entries if it is empty"`

	Mirror       string   `json:"mirror,omitempty" doc:"the second disk"`
	MirrorErases []string `json:"mirror-erases,omitempty" doc:"its current content"`

	Sealed bool `json:"sealed,omitempty" doc:"the installation is sealed to the TPM, which has passed a test"`
}

// NewBootDisk is the body of POST /v1/node/boot-disk.
type NewBootDisk struct {
	Disk  string `json:"disk" minLength:"1" maxLength:"127" doc:"a whole disk, by a name of /v1/disks"`
	Erase bool   `json:"erase,omitempty" doc:"allow a disk that holds data, which is destroyed"`
}

// AdoptNode is the body of POST /v1/adoptions.
type AdoptNode struct {
	Address string `json:"address" minLength:"1" maxLength:"255" doc:"address of the new machine, as this node reaches it, with an optional port"`
	Code    string `json:"code" maxLength:"63" doc:"the adoption code on its console"`
	Name    string `json:"name" maxLength:"63" doc:"name of the new node"`
	Pair    string `json:"pair" maxLength:"8192" doc:"a node certificate for that name from the installation's authority, and then its key, in PEM form"`
}
