package control

import (
	"context"
	"encoding/json"
	"fmt"
	"strings"
	"time"

	"ringo/control/backup"
	"ringo/control/fault"
)

// saveSettings backs up the configuration of the node or of its cluster, without secrets. A node that does
// not answer is noted in the backup.
func (s *backupSession) saveSettings(ctx context.Context, series string) (id, summary string, err error) {
	own, err := s.c.Settings.Export()
	if err != nil {
		return "", "", err
	}
	x := &backup.Settings{Nodes: map[string]string{s.keys.Name: own.Text}}
	if x.Users, err = json.Marshal(s.users.Keys().Directory.Save(false)); err == nil && s.inCluster() {
		err = s.addCluster(ctx, x)
	}
	if err != nil {
		return "", "", err
	}
	b := &backup.Backup{Name: backup.SettingsName, Origin: s.origin(), Job: series, Made: time.Now().UTC(), Settings: x}
	if err := backup.AddSettings(ctx, s.Repository, b); err != nil {
		return "", "", err
	}
	return b.ID, strings.Join(append([]string{b.ID}, x.Omitted...), "; without "), nil
}

func (s *backupSession) addCluster(ctx context.Context, x *backup.Settings) error {
	cluster, err := s.c.Cluster.Configuration()
	if err != nil {
		return err
	}
	shared, err := s.c.Shared.Get()
	if err != nil {
		return err
	}
	x.Cluster, x.Shared, x.Pools = &cluster, shared.Text, backup.ClusterPools(s.local.Volumes.Pools())
	for _, node := range s.otherNodes() {
		limited, cancel := context.WithTimeout(ctx, 3*peerTimeout)
		own, err := s.peers.API(s.systemUser(), node).Settings(limited)
		if cancel(); err != nil {
			x.Omitted = append(x.Omitted, fmt.Sprintf("the settings of node %s: %s", node, fault.Summary(err)))
		} else {
			x.Nodes[node] = own.Text
		}
	}
	return ctx.Err()
}
