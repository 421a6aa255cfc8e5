package recovercmd

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/spf13/cobra"

	"ringo/api/v1"
	"ringo/control/backup"
	"ringo/ctl/cli"
)

// journalFile is in the folder of the saved configuration while a recovery is unfinished.
const journalFile = "unfinished.json"

// maxJournal is more than the settings of all nodes and the cluster's state take, in bytes.
const maxJournal = 256 << 20

// journal is a plan with its progress. The old cluster cannot be asked again once its nodes have left it. Recovery keys
// are not in it.
type journal struct {
	Name      string           `json:"name"`
	Settings  *backup.Settings `json:"settings"`
	Survivors []v1.Member      `json:"survivors"` // only their names and addresses
	Pools     []journalPool    `json:"pools"`
	VMs       []vm             `json:"vms"`
	Done      []string         `json:"done"`
}

type journalPool struct {
	Name      string   `json:"name"`
	LUNs      []string `json:"luns"`
	Force     bool     `json:"force"`
	Encrypted bool     `json:"encrypted"`
}

// writeJournal replaces the file in one step, so that an interrupt leaves a whole one.
func (r *recovery) writeJournal() error {
	j := journal{Name: r.name, Settings: r.settings, VMs: r.vms, Done: r.done}
	for _, s := range r.survivors {
		j.Survivors = append(j.Survivors, v1.Member{Name: s.name, Addresses: s.addresses})
	}
	for _, p := range r.pools {
		j.Pools = append(j.Pools, journalPool{p.name, p.LUNs, p.Force, p.encrypted})
	}
	text, err := json.Marshal(j)
	if err != nil {
		return err
	}
	name := filepath.Join(r.dir, journalFile)
	if err := os.WriteFile(name+".new", text, 0o600); err != nil {
		return err
	}
	return os.Rename(name+".new", name)
}

// readJournal returns the unfinished recovery of a folder, connected to its survivors other than those of without.
func readJournal(cmd *cobra.Command, dir string, without []string) (*recovery, error) {
	name := filepath.Join(dir, journalFile)
	text, err := cli.ReadFile(cmd.Context(), name, maxJournal)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("--resume: %s has no unfinished recovery", dir)
	} else if err != nil {
		return nil, err
	}
	var j journal
	if json.Unmarshal(text, &j) != nil || j.Settings == nil || j.Settings.Cluster == nil || len(j.Survivors) == 0 {
		return nil, fmt.Errorf("--resume: %s is damaged", name)
	}
	p := &plan{name: j.Name, settings: j.Settings, vms: j.VMs}
	for _, x := range j.Pools {
		p.pools = append(p.pools, pool{v1.Adopt{LUNs: x.LUNs, Force: x.Force}, x.Name, x.Encrypted})
	}
	members, err := markLost(j.Survivors, without)
	if err != nil {
		return nil, err
	}
	if err := p.findSurvivors(cmd, &v1.Cluster{Members: members}, "%s does not answer; bring it back, or add --without %[1]s if it is gone for good: %w"); err != nil {
		p.close()
		return nil, err
	}
	return &recovery{plan: p, cmd: cmd, dir: dir, done: j.Done}, nil
}
