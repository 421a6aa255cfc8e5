package v1

import "time"

// Share is an entry of shares in ringo.yaml.
type Share struct {
	Name    string `json:"name,omitempty" maxLength:"63"`
	URL     string `json:"url" maxLength:"1024" doc:"nfs://HOST/EXPORT or smb://USER@HOST/SHARE, with or without a folder"`
	Secret  string `json:"secret,omitempty" maxLength:"255" doc:"the SMB password. Answers have (hidden), which in a request keeps it"`
	Site    string `json:"site,omitempty" maxLength:"63"`
	Library *bool  `json:"library,omitempty" doc:"its ISOs and images are in the library. Default: true"`
}

// States of a share.
const (
	ShareUp       = "up"
	ShareDegraded = "degraded"
	ShareDown     = "down"
)

// ShareStatus is a share with its state as the nodes see it.
type ShareStatus struct {
	Share
	State    string         `json:"state" enum:"up,degraded,down" doc:"degraded: only some nodes can read it"`
	Size     uint64         `json:"size" doc:"bytes of its file system; 0 if it is down"`
	Free     uint64         `json:"free" doc:"bytes"`
	UsedBy   []string       `json:"used-by,omitempty" doc:"what has it open now, and the VMs whose drives name it"`
	Problems []ShareProblem `json:"problems,omitempty"`
}

// ShareProblem says why a node cannot read a share.
type ShareProblem struct {
	Node   string `json:"node"`
	Reason string `json:"reason"`
}

// ShareFolder is the content of a folder on a share.
type ShareFolder struct {
	Entries []ShareEntry `json:"entries" doc:"folders first, then by name"`
	Partial bool         `json:"partial,omitempty" doc:"the folder has further entries"`
}

// Kinds of a ShareEntry.
const (
	EntryFolder = "folder"
	EntryFile   = "file"
	EntryISO    = "iso"
	EntryImage  = "image"
	EntryOther  = "other"
)

// ShareEntry is a file or a folder on a share.
type ShareEntry struct {
	Name     string    `json:"name" doc:"in the library SHARE/PATH"`
	Kind     string    `json:"kind" enum:"folder,file,iso,image,other" doc:"iso and image go by the name; other is a link or a device"`
	Size     uint64    `json:"size" doc:"bytes"`
	Modified time.Time `json:"modified"`
}

// Library has the ISOs and disk images on the shares.
type Library struct {
	Entries []ShareEntry `json:"entries"`
	Partial []string     `json:"partial,omitempty" doc:"why files may be missing or gone, for each such share"`
}

// Fetch is the body of POST /v1/fetches.
type Fetch struct {
	Volume   string `json:"volume" maxLength:"127" doc:"POOL/NAME; must not exist"`
	URL      string `json:"url" maxLength:"8192" doc:"http:// or https://, or a file as share:SHARE/PATH"`
	Format   string `json:"format,omitempty" enum:"auto,raw" doc:"as for an upload"`
	Checksum string `json:"checksum,omitempty" maxLength:"1024" doc:"of the file: sha256: or sha512: and hexadecimal digits, the digits alone, or a line of a checksum file. If it differs, no volume is made"`
	Proxy    string `json:"proxy,omitempty" maxLength:"255" doc:"http://HOST:PORT"`
	CA       string `json:"ca,omitempty" doc:"certificates in PEM format. Default: the public CAs"`
}
