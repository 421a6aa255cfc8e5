package migration

import (
	"cmp"
	"fmt"

	"ringo/hv/migrate"
	"ringo/internal/jsonscan"
	"ringo/internal/limits"
	"ringo/internal/vmid"
	"ringo/node/snapshot"
	"ringo/node/storage"
	"ringo/node/storage/chain"
)

// manifest describes what a VM without HA takes along; it travels in migrate.Hello.Manifest. The parts are sent in this
// order: each checkpoint that is copied; then for each volume its snapshots, and its content unless that goes in the
// rounds.
type manifest struct {
	// Pending is the definition for the VM's next start, if that is not the one in effect.
	Pending string `json:"pending,omitempty"`
	// Identity is the VM's identity, if it has an ID.
	Identity vmid.Identity `json:"id,omitempty"`
	// Mark is the identity that release 0.4 reads, if the VM has snapshots or bases of backups.
	Mark      *vmid.Identity   `json:"identity,omitempty"`
	Snapshots []movingSnapshot `json:"snapshots,omitempty"`
	Volumes   []movingVolume   `json:"volumes,omitempty"`
	// Encrypted are the destination's pools that get data of encrypted ones, and must be encrypted too.
	Encrypted []string `json:"encrypted,omitempty"`
	// Stored says that the destination must keep the VM's definition through a restart.
	Stored bool `json:"stored,omitempty"`
	// Relabel says that the destination may lack the labels of the snapshots, as it may be in another cluster.
	Relabel bool `json:"relabel,omitempty"`
}

// movingSnapshot describes a snapshot, with the names that it gets on the destination.
type movingSnapshot struct {
	snapshot.Copy
	From   string `json:"from"`             // POOL/NAME of its checkpoint
	Stays  bool   `json:"stays,omitempty"`  // the checkpoint is in a cluster pool, and is not copied
	Bytes  uint64 `json:"bytes,omitempty"`  // the checkpoint's size
	Usable bool   `json:"usable,omitempty"` // its definition is valid on the source
	// Label is what users see of it on the source. An earlier release sends none.
	Label snapshot.Label `json:"label,omitzero"`
	// Files are the checksums of the files that the VM used, for a snapshot with memory.
	Files map[string]string `json:"files,omitempty"`
}

// shown returns the name by which the source's users know the snapshot.
func (s *movingSnapshot) shown() string { return cmp.Or(s.Label.Name, s.Snapshot) }

// labels returns the labels of the snapshots, by the names with which they were taken.
func (m *manifest) labels() map[string]snapshot.Label {
	all := map[string]snapshot.Label{}
	for _, s := range m.Snapshots {
		all[s.Snapshot] = s.Label
	}
	return all
}

// movingVolume is a volume of a local pool.
type movingVolume struct {
	chain.Chain
	// Live means that the running VM writes to it, so its content is sent in the pre-copy rounds.
	Live bool `json:"live,omitempty"`
}

// manifestOf decodes the manifest of a Hello. A source of an earlier release sends none, and the result is then empty.
func manifestOf(h *migrate.Hello) (*manifest, error) {
	m := new(manifest)
	if len(h.Manifest) > 0 {
		if err := jsonscan.Unmarshal(h.Manifest, limits.MigrationValues, m); err != nil {
			return nil, fmt.Errorf("%w: %w", migrate.ErrProtocol, err)
		}
	}
	return m, nil
}

// volume returns the entry for a volume of the destination, or nil.
func (m *manifest) volume(to string) *movingVolume {
	for i := range m.Volumes {
		if m.Volumes[i].To == to {
			return &m.Volumes[i]
		}
	}
	return nil
}

// checkpointsIn returns the checkpoints that lie in cluster pools.
func (m *manifest) checkpointsIn(pools *storage.Pools) (shared []string) {
	for _, s := range m.Snapshots {
		if pools.ClusterPool(s.From) != nil {
			shared = append(shared, s.From)
		}
	}
	return shared
}
