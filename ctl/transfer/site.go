package transfer

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"ringo/api/client"
	"ringo/api/v1"
	"ringo/control/backup"
)

// Site is a cluster, or a node that is in none.
type Site struct {
	Name    string
	Cluster *v1.Cluster // nil for a node
	client  *client.Client
	vms     []v1.ClusterVM
}

// Survey asks a node what there is.
func Survey(ctx context.Context, c *client.Client) (*Site, error) {
	cluster, err := c.Cluster().Get(ctx)
	if err == nil {
		return &Site{Name: cluster.Name, Cluster: &cluster, client: c, vms: cluster.VMs}, nil
	}
	if s := status(err); s != http.StatusNotFound && s != http.StatusNotImplemented {
		return nil, err
	}
	node, err := c.Node().Get(ctx)
	if err != nil {
		return nil, err
	}
	s := &Site{Name: node.Name, client: c}
	all, err := c.VMs().List(ctx)
	for _, v := range all {
		s.vms = append(s.vms, v1.ClusterVM{Name: v.Name, ID: v.ID})
	}
	return s, err
}

// VMs names all VMs, each once.
func (s *Site) VMs() (names []string) {
	for _, v := range s.vms {
		names = append(names, v.Name)
	}
	return slices.Compact(slices.Sorted(slices.Values(names)))
}

// NameOf returns the present name of the VM with an ID, or "".
func (s *Site) NameOf(id string) string {
	if i := slices.IndexFunc(s.vms, func(v v1.ClusterVM) bool { return id != "" && v.ID == id }); i >= 0 {
		return s.vms[i].Name
	}
	return ""
}

// Silent lists the nodes that do not answer, whose local VMs may be missing from VMs.
func (s *Site) Silent() (all []v1.Member) {
	if s.Cluster == nil {
		return nil
	}
	return slices.DeleteFunc(slices.Clone(s.Cluster.Members), func(m v1.Member) bool { return m.Witness || m.Problem == "" })
}

// Locate returns a client for the node that has a VM. If several nodes have a
// local VM of that name, it fails, unless only is set: it then picks the node
// that was asked.
func (s *Site) Locate(vm string, only bool) (*client.Client, error) {
	var nodes []string
	for _, v := range s.vms {
		if v.Name == vm {
			nodes = append(nodes, v.Node)
		}
	}
	switch {
	case len(nodes) > 1 && !only:
		return nil, fmt.Errorf("the nodes %s each have a VM of this name; choose one with --on, and give each a folder of its own", strings.Join(nodes, " and "))
	case len(nodes) != 1 || nodes[0] == "": // the node says so if there is none
		return s.client, nil
	}
	return s.on(nodes[0]), nil
}

func (s *Site) on(node string) *client.Client {
	if node == s.Cluster.Self {
		return s.client
	}
	return s.client.On(node)
}

// ReadSettings returns the configuration, without the users. A node that does not answer is noted in it.
func (s *Site) ReadSettings(ctx context.Context) (*backup.Settings, error) {
	x := &backup.Settings{Nodes: map[string]string{}}
	if s.Cluster != nil {
		return x, s.readCluster(ctx, x)
	}
	own, err := s.client.Settings().Get(ctx)
	x.Nodes[s.Name] = own.Text
	return x, err
}

// SaveSettings adds a backup of the configuration. users may be nil.
func (s *Site) SaveSettings(ctx context.Context, to backup.Destination, users json.RawMessage, notes string) (*backup.Backup, error) {
	x, err := s.ReadSettings(ctx)
	if err != nil {
		return nil, err
	}
	x.Users = users
	b := &backup.Backup{Name: backup.SettingsName, Origin: s.Name, Made: time.Now().UTC(), Notes: notes, Settings: x}
	return b, backup.AddSettings(ctx, to, b)
}

func (s *Site) readCluster(ctx context.Context, x *backup.Settings) error {
	cluster, err := s.client.Cluster().Configuration(ctx)
	if err != nil {
		return ExplainOld(err)
	}
	shared, err := s.client.Settings().Shared(ctx)
	if err != nil {
		return err
	}
	x.Cluster, x.Shared = &cluster, shared.Text
	s.readMembers(ctx, x)
	pools, err := s.client.Volumes().Pools(ctx)
	x.Pools = backup.ClusterPools(pools)
	return err
}

// silentPatience is how long a member gets that did not answer the survey. A request for a dead one takes over a minute.
const silentPatience = 5 * time.Second

// readMembers adds the members' own settings, or says why they are missing.
func (s *Site) readMembers(ctx context.Context, x *backup.Settings) {
	members := slices.DeleteFunc(slices.Clone(s.Cluster.Members), func(m v1.Member) bool { return m.Witness })
	answers, errs := make([]v1.Settings, len(members)), make([]error, len(members))
	short, cancel := context.WithTimeout(ctx, silentPatience)
	defer cancel()
	var silent sync.WaitGroup
	for i, m := range members {
		c := s.on(m.Name)
		if m.Problem == "" {
			answers[i], errs[i] = c.Settings().Get(ctx)
			continue
		}
		silent.Go(func() {
			if answers[i], errs[i] = c.Settings().Get(short); errs[i] != nil {
				errs[i] = errors.New(m.Problem)
			}
		})
	}
	silent.Wait()
	for i, m := range members {
		if errs[i] != nil {
			x.Omitted = append(x.Omitted, fmt.Sprintf("the settings of node %s: %v", m.Name, errs[i]))
		} else {
			x.Nodes[m.Name] = answers[i].Text
		}
	}
}
