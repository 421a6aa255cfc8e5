package live

import (
	"encoding/json"
	"errors"
	"io"
	"time"

	"ringo/node/drivervm"
	"ringo/node/network"
	"ringo/snapshot"
)

// Node is what a node hands over beside its VMs. A release ignores the fields that it does not know.
type Node struct {
	// Settings is the text on node.state, and SettingsRoom how long that may be. Without it, the next start opens
	// node.state before the guests continue.
	Settings     []byte `json:"-"`
	SettingsRoom uint64 `json:"settings-room,omitempty"`
	// Swap is nil unless the swap is open.
	Swap     *DiskInfo         `json:"swap,omitempty"`
	PoolKeys map[string][]byte `json:"pool-keys,omitempty"` // by their IDs
	// ClusterPools names the pools that the definitions of HA VMs may have.
	ClusterPools []string `json:"cluster-pools,omitempty"`
	// Members has the starts of this node that its cluster may have registered last, beginning with one that has had a lease.
	Members []uint64 `json:"members,omitempty"`
	// MissingDisks names the disks of the settings that were gone already, and for which the next start does not wait.
	MissingDisks []string       `json:"missing-disks,omitempty"`
	Networks     *network.State `json:"networks,omitempty"`
	// Ports has the NICs of the driver VMs.
	Ports []drivervm.KeptPort `json:"ports,omitempty"`
	Overwritten

	// Fault is the reason of a restart that nobody has asked for.
	Fault *Fault `json:"fault,omitempty"`
	// Panics has the times of the latest restarts after panics.
	Panics []time.Time `json:"panics,omitempty"`
}

// Overwritten says which of the two images in memory an update has replaced in its boot slot.
type Overwritten struct {
	// Running is of the image for which the record is written.
	Running bool `json:"slot-overwritten,omitempty"`
	// Last is of the image that gets the VMs if that one fails.
	Last bool `json:"last-slot-overwritten,omitempty"`
}

// Fault is a panic, or the reason for which the image of a live update has gone back.
type Fault struct {
	Text  string `json:"text"`
	Place string `json:"place,omitempty"` // empty unless it is a panic
	Stack string `json:"stack,omitempty"`
	// Lost is Result.Lost of the image that has gone back.
	Lost []string `json:"lost,omitempty"`
}

// entry is a VM that is to be on after the restart.
type entry struct {
	vm     string
	record link   // 0: it boots
	lost   string // why a VM that was on has no record
}

func writeNode(to io.Writer, n *Node, entries []entry) error {
	w, err := newRecordWriter(to)
	if err != nil {
		return err
	}
	text, err := json.Marshal(n)
	if err == nil {
		err = errors.Join(w.pieces(schemaNode, text), w.pieces(schemaSettings, n.Settings))
	}
	for _, x := range entries {
		if err != nil {
			return err
		}
		err = w.section(schemaEntry, func(e *snapshot.Encoder) {
			e.String("vm", x.vm)
			e.Uint64("record", uint64(x.record))
			e.String("lost", x.lost)
		})
	}
	return errors.Join(err, w.close())
}

// readNode reads the node's record. After an error it returns the entries before that, and an empty Node.
func readNode(r io.Reader) (_ *Node, entries []entry, err error) {
	stream, err := snapshot.NewReader(r)
	if err != nil {
		return &Node{}, nil, err
	}
	var n Node
	var text []byte
	err = eachSection(stream, func(s *snapshot.Section) error {
		d := s.Decoder()
		switch s.Schema {
		case schemaNode:
			text = append(text, d.Bytes("data", snapshot.MaxPayload)...)
		case schemaSettings:
			n.Settings = append(n.Settings, d.Bytes("data", snapshot.MaxPayload)...)
		default:
			x := entry{vm: d.String("vm", snapshot.MaxName), record: link(d.Uint64("record")), lost: d.String("lost", snapshot.MaxPayload)}
			if err := errors.Join(s.Require(schemaEntry), d.Done()); err != nil {
				return err
			}
			entries = append(entries, x)
		}
		return d.Done()
	})
	if err == nil {
		err = json.Unmarshal(text, &n)
	}
	if err != nil {
		return &Node{}, entries, err
	}
	return &n, entries, nil
}
