package migration

import (
	"fmt"

	"ringo/hv/migrate"
	"ringo/internal/jsonscan"
	"ringo/internal/limits"
	"ringo/node/snapshot"
	"ringo/node/storage"
	"ringo/node/storage/chain"
)

// manifest is migrate.Hello.Manifest: what a VM without HA takes along. The parts are sent in this order: each
// checkpoint that is copied; then for each volume its snapshots, and its content unless that goes in the rounds.
type manifest struct {
	// Pending is the definition for the VM's next start, if that is not the one in effect.
	Pending string `json:"pending,omitempty"`
	// Identity is that of a VM which has snapshots, or bases of backups.
	Identity  *string          `json:"identity,omitempty"`
	Snapshots []movingSnapshot `json:"snapshots,omitempty"`
	Volumes   []movingVolume   `json:"volumes,omitempty"`
	// Encrypted are the destination's pools that get data of encrypted ones, and must be encrypted too.
	Encrypted []string `json:"encrypted,omitempty"`
	// Stored says that the destination must keep the VM's definition through a restart.
	Stored bool `json:"stored,omitempty"`
}

// movingSnapshot is a snapshot as it is on the destination.
type movingSnapshot struct {
	snapshot.Copy
	From   string `json:"from"`             // POOL/NAME of its checkpoint
	Stays  bool   `json:"stays,omitempty"`  // that lies in a cluster pool, and is not copied
	Bytes  uint64 `json:"bytes,omitempty"`  // that it takes
	Usable bool   `json:"usable,omitempty"` // its definition is valid on the source
	// Files are the checksums of the files with which it has run, if it has memory.
	Files map[string]string `json:"files,omitempty"`
}

// movingVolume is a volume of a local pool.
type movingVolume struct {
	chain.Chain
	// Live says that the running VM writes to it, so that its content goes in the rounds.
	Live bool `json:"live,omitempty"`
}

// manifestOf is empty for a source of an earlier version.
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
