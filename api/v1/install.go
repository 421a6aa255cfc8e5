package v1

import "net/url"

// Install is the query of /v1/node/install.
type Install struct {
	Disk    string `query:"disk" required:"true" maxLength:"127" doc:"a whole disk, by a name of /v1/disks"`
	Erase   bool   `query:"erase" doc:"the disk may hold data, which is lost"`
	Pool    string `query:"pool" maxLength:"63" doc:"name of the pool; nothing: main"`
	Network string `query:"network" maxLength:"63" doc:"of an adopted node: name of the network on the NIC by which this request comes; nothing: lan"`
	Address string `query:"address" maxLength:"63" doc:"the node's address there, such as 192.168.1.11/24; nothing: DHCP"`
	Gateway string `query:"gateway" maxLength:"63"`
	DNS     string `query:"dns" maxLength:"63"`
}

// Encode gives the query of a URL.
func (i Install) Encode() string {
	v := url.Values{}
	for key, text := range map[string]string{"disk": i.Disk, "pool": i.Pool, "network": i.Network, "address": i.Address, "gateway": i.Gateway, "dns": i.DNS} {
		if text != "" {
			v.Set(key, text)
		}
	}
	if i.Erase {
		v.Set("erase", "true")
	}
	return v.Encode()
}

// InstallPlan says what an installation does to a disk.
type InstallPlan struct {
	Disk   string   `json:"disk" doc:"name, size, model and serial number"`
	Erases []string `json:"erases" doc:"what is on it now; nothing: it is empty"`
}

// AdoptNode is the body of POST /v1/adoptions.
type AdoptNode struct {
	Address string `json:"address" minLength:"1" maxLength:"255" doc:"of the machine, as this node reaches it; it may have a port"`
	Code    string `json:"code" maxLength:"63" doc:"on its console"`
	Name    string `json:"name" maxLength:"63" doc:"of the new node"`
	Pair    string `json:"pair" maxLength:"8192" doc:"a node certificate for that name from the installation's authority, and then its key, in PEM form"`
}
