package server

import (
	"context"
	"net/http"
	"time"

	"go.yaml.in/yaml/v4"

	"ringo/api/v1"
	"ringo/node/store"
	"ringo/node/vm"
)

func (s *Server) defineRoutes(r *routes) {
	create := operation(http.MethodPost, "/v1/vms", "create-vm", "Define a VM; it is not turned on")
	create.DefaultStatus = http.StatusCreated
	add(r, v1.RoleAdminister, create, func(_ context.Context, in *newDefinition) (*body[v1.VM], error) {
		return s.define(in)
	})
	add(r, v1.RoleAdminister, operation(http.MethodPut, "/v1/vms/{name}", "change-vm", "Change a VM's definition; one that is on gets it when it is turned on the next time"),
		func(ctx context.Context, in *struct {
			Named
			Change
			newDefinition
		}) (*body[v1.VM], error) {
			defer s.changes.begin("vm " + in.Name)()
			if in.Body.Name != in.Name {
				return nil, fault(http.StatusUnprocessableEntity, "the definition has the name "+in.Body.Name, "a VM keeps its name; define another one")
			}
			text, err := in.text()
			if err != nil {
				return nil, err
			}
			return s.change(ctx, in.Name, &in.Change, text)
		})
	gone := operation(http.MethodDelete, "/v1/vms/{name}", "delete-vm", "Delete a VM that is off, with its disks in RAM; volumes stay")
	gone.DefaultStatus = http.StatusNoContent
	add(r, v1.RoleAdminister, gone, func(ctx context.Context, in *struct {
		Named
		Change
	}) (*struct{}, error) {
		defer s.changes.begin("vm " + in.Name)()
		known := s.protected(in.Name)
		if x, err := s.absent(in.Name); err == nil && known != nil {
			if err := in.check(x.Version); err != nil {
				return nil, err
			}
			ctx, cancel := context.WithTimeout(ctx, decideTime)
			defer cancel()
			return nil, s.cfg.Cluster.Delete(ctx, in.Name, known.Version)
		}
		if _, err := s.seen(in.Name, &in.Change); err != nil {
			return nil, err
		}
		return nil, s.cfg.Node.Editor.Delete(in.Name, store.Any)
	})
	add(r, v1.RoleView, operation(http.MethodGet, "/v1/settings", "get-settings", "Export the node's ringo.yaml"),
		func(ctx context.Context, _ *nothing) (*body[v1.Settings], error) {
			b, err := s.settings()
			if err != nil {
				return nil, err
			}
			return visibleText(ctx, b)
		})
	add(r, v1.RoleAdminister, operation(http.MethodPost, "/v1/settings/check", "check-settings", "List what another ringo.yaml would change, or say why it would be refused"),
		func(_ context.Context, in *struct {
			Change
			Body v1.NewSettings
		}) (*body[[]v1.SettingsChange], error) {
			version, err := s.seenSettings(&in.Change)
			if err != nil {
				return nil, err
			}
			all, err := s.preview([]byte(in.Body.Text), version)
			return list(all), err
		})
	add(r, v1.RoleAdminister, operation(http.MethodPut, "/v1/settings", "apply-settings", "Make another ringo.yaml the node's"),
		func(ctx context.Context, in *struct {
			Change
			Body v1.NewSettings
		}) (*body[v1.Settings], error) {
			defer s.changes.begin("settings")()
			version, err := s.seenSettings(&in.Change)
			if err != nil {
				return nil, err
			}
			if err := s.apply(ctx, []byte(in.Body.Text), version); err != nil {
				return nil, err
			}
			return s.settings()
		})
}

func (s *Server) settings() (*body[v1.Settings], error) {
	text, version, err := s.cfg.Node.Config.Text()
	return &body[v1.Settings]{v1.Settings{Text: string(text), Version: s.keyed(version)}}, err
}

// seenSettings gives the node's version of settings that are still what the client has seen.
func (s *Server) seenSettings(c *Change) (string, error) {
	_, version, err := s.cfg.Node.Config.Text()
	if err != nil {
		return "", err
	}
	return version, c.check(s.keyed(version))
}

// seen finds a VM that is still what the client has seen.
func (s *Server) seen(name string, c *Change) (*vm.VM, error) {
	v, err := s.cfg.Node.VMs.Find(name)
	if err != nil {
		return nil, err
	}
	return v, c.check(s.vm(v).Version)
}

// newDefinition is a definition as it was sent, too, so that what it leaves out gets the
// defaults of ringo.yaml.
type newDefinition struct {
	Body    v1.Definition
	RawBody []byte
}

// define has the node make a VM.
func (s *Server) define(d *newDefinition) (*body[v1.VM], error) {
	text, err := d.text()
	if err != nil {
		return nil, err
	}
	if err := s.cfg.Node.Editor.Define(d.Body.Name, text, ""); err != nil {
		return nil, err
	}
	v, err := s.cfg.Node.VMs.Find(d.Body.Name)
	if err != nil {
		return nil, err
	}
	return &body[v1.VM]{s.vm(v)}, nil
}

// text is the definition as an entry of vms in ringo.yaml. The keys are the same, and
// JSON is YAML; it only does not look as people write it.
func (d *newDefinition) text() ([]byte, error) {
	var doc yaml.Node
	if err := yaml.Load(d.RawBody, &doc); err != nil {
		return nil, err
	}
	top := doc.Content[0]
	plain(top)
	for i := 0; i+1 < len(top.Content); i += 2 {
		if top.Content[i].Value == "start-delay" {
			delay := time.Duration(d.Body.StartDelay * float64(time.Second))
			top.Content[i+1] = &yaml.Node{Kind: yaml.ScalarNode, Value: delay.String()}
		}
	}
	return yaml.Dump(top, yaml.WithLineWidth(-1))
}

// plain takes away quotes and braces, and what says nothing.
func plain(n *yaml.Node) {
	n.Style = 0
	var kept []*yaml.Node
	for i, c := range n.Content {
		if n.Kind == yaml.MappingNode {
			if i%2 == 1 {
				continue
			}
			value := n.Content[i+1]
			plain(value)
			c.Style = 0
			if value.Value != "" || len(value.Content) > 0 {
				kept = append(kept, c, value)
			}
			continue
		}
		plain(c)
		kept = append(kept, c)
	}
	n.Content = kept
}
