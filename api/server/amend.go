package server

import (
	"context"
	"fmt"
	"net/http"
	"slices"

	"ringo/api/v1"
	"ringo/cluster/agent"
	"ringo/cluster/core/state"
	"ringo/config/settings"
	"ringo/node/store"
)

func (s *Server) amendRoutes(r *routes) {
	add(r, v1.RoleView, operation(http.MethodGet, "/v1/vms/{name}/text", "get-vm-text", "Show a VM's definition as it is written in ringo.yaml"),
		func(ctx context.Context, in *Named) (*body[v1.Settings], error) {
			b, err := s.vmText(in.Name)
			if err != nil {
				return nil, err
			}
			return visibleText(ctx, b)
		})
	add(r, v1.RoleAdminister, operation(http.MethodPut, "/v1/vms/{name}/text", "change-vm-text", "Change a VM's definition by a text as in ringo.yaml; one that is on gets it when it is turned on the next time"),
		func(ctx context.Context, in *struct {
			Named
			Change
			Body v1.NewSettings
		}) (*body[v1.VM], error) {
			defer s.changes.begin("vm " + in.Name)()
			return s.change(ctx, in.Name, &in.Change, []byte(in.Body.Text))
		})
}

// protected is a VM of the cluster, as this node knows it; nil if it is none.
func (s *Server) protected(name string) *state.VM {
	if s.cfg.Cluster == nil {
		return nil
	}
	if v, err := s.cfg.Node.VMs.Find(name); err == nil && !v.IsHA() {
		return nil
	}
	return s.cfg.Cluster.Latest(name)
}

// vmText is the definition that a VM was given last.
func (s *Server) vmText(name string) (*body[v1.Settings], error) {
	known := s.protected(name)
	x, err := s.present(name)
	if err != nil {
		return nil, err
	}
	if known != nil {
		return &body[v1.Settings]{v1.Settings{Text: known.Definition, Version: x.Version}}, nil
	}
	text, _, err := s.cfg.Node.VMs.Text(name)
	return &body[v1.Settings]{v1.Settings{Text: string(text), Version: x.Version}}, err
}

// present is a VM that is this node's, or the cluster's and off.
func (s *Server) present(name string) (v1.VM, error) {
	v, err := s.cfg.Node.VMs.Find(name)
	if err != nil {
		return s.ofCluster(name, err)
	}
	return s.vm(v), nil
}

// change gives a VM another definition. That of one of the cluster is one entry of its log,
// which is refused if somebody else was faster.
func (s *Server) change(ctx context.Context, name string, c *Change, text []byte) (*body[v1.VM], error) {
	known := s.protected(name)
	x, err := s.present(name)
	if err == nil {
		err = c.check(x.Version)
	}
	if err != nil {
		return nil, err
	}
	if known == nil {
		err = s.cfg.Node.Editor.Define(name, text, store.Any)
	} else if text, err = s.cfg.Node.Editor.WithMACs(name, []byte(known.Definition), text); err == nil {
		ctx, cancel := context.WithTimeout(ctx, decideTime)
		defer cancel()
		known.Definition = string(text)
		err = s.cfg.Cluster.Define(ctx, *known)
	}
	if err != nil {
		return nil, err
	}
	x, err = s.present(name)
	return &body[v1.VM]{x}, err
}

// apply makes another ringo.yaml the node's. What it says of VMs of the cluster changes these.
func (s *Server) apply(ctx context.Context, text []byte, version string) error {
	own, shared, err := s.divide(text)
	if err != nil {
		return err
	}
	if err := s.cfg.Node.Editor.Apply(own, version); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, decideTime)
	defer cancel()
	for _, v := range shared {
		if err := s.cfg.Cluster.Define(ctx, v); err != nil {
			return fmt.Errorf("the node's own settings are changed, and the VM %s of the cluster is as it was: %w", v.Name, err)
		}
	}
	return nil
}

// preview lists what apply would change.
func (s *Server) preview(text []byte, version string) (all []v1.SettingsChange, err error) {
	own, shared, err := s.divide(text)
	if err != nil {
		return nil, err
	}
	changes, err := s.cfg.Node.Editor.Preview(own, version)
	for _, c := range changes {
		all = append(all, v1.SettingsChange(c))
	}
	for _, v := range shared {
		all = append(all, v1.SettingsChange{Action: settings.Changed, Key: "vms", Name: v.Name})
	}
	return all, err
}

// divide takes the VMs of the cluster out of a ringo.yaml, and gives those that it changes.
func (s *Server) divide(text []byte) (own []byte, shared []state.VM, err error) {
	t, err := settings.Read(text)
	if err != nil || s.cfg.Cluster == nil {
		return text, nil, nil // the node says what is wrong with it
	}
	var names []string
	_ = s.cfg.Cluster.View(func(v agent.View) {
		if v.State != nil {
			for name := range v.VMs {
				names = append(names, name)
			}
		}
	})
	slices.Sort(names)
	found := false
	for _, name := range names {
		definition, err := t.Get("vms", name)
		if err != nil {
			return nil, nil, err
		}
		known := s.protected(name)
		if definition == nil || known == nil {
			continue
		}
		found = t.Delete("vms", name)
		if definition, err = s.cfg.Node.Editor.WithMACs(name, []byte(known.Definition), definition); err != nil {
			return nil, nil, err
		}
		was, err := s.cfg.Node.VMs.Validate(name, []byte(known.Definition))
		if err == nil {
			if is, err := s.cfg.Node.VMs.Validate(name, definition); err == nil && is.Same(was) {
				continue
			}
		}
		known.Definition = string(definition)
		shared = append(shared, *known)
	}
	if !found {
		return text, nil, nil
	}
	if len(shared) > 0 {
		if err := s.cfg.Node.Config.Validate(text); err != nil {
			return nil, nil, err // in the words of this text and its lines
		}
	}
	own, err = t.Text()
	return own, shared, err
}
