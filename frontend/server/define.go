package server

import (
	"context"
	"errors"
	"net/http"
	"slices"
	"strconv"
	"time"

	"go.yaml.in/yaml/v4"

	"ringo/api/bundle"
	"ringo/api/v1"
	"ringo/control"
	"ringo/control/fault"
	"ringo/internal/limits"
	"ringo/internal/yamltext"
)

func defineRoutes(r *routes, c *control.Control) {
	add(r, v1.RoleAdminister, created(operation(http.MethodPost, "/v1/vms", "create-vm", "Define a VM; it is not started")),
		func(_ context.Context, in *newDefinition) (*body[v1.VM], error) {
			text, err := in.text(c)
			if err != nil {
				return nil, err
			}
			return bodyOf(c.Settings.CreateVM(in.Body.Name, text))
		})
	add(r, v1.RoleAdminister, operation(http.MethodPut, "/v1/vms/{name}", "change-vm", "Change a VM's definition; a running VM gets at once what it can, and lists the rest as pending"),
		func(ctx context.Context, in *struct {
			Named
			Change
			newDefinition
		}) (*body[v1.VM], error) {
			if in.Body.Name != in.Name {
				return nil, fault.New(http.StatusUnprocessableEntity, "the definition has the name "+in.Body.Name, "POST /v1/vms/NAME/rename gives a VM another name")
			}
			text, err := in.text(c)
			if err != nil {
				return nil, err
			}
			return bodyOf(c.Settings.ChangeVM(ctx, in.Name, text, in.check))
		})
	add(r, v1.RoleAdminister, operation(http.MethodDelete, "/v1/vms/{name}", "delete-vm", "Delete a VM that is off, with its RAM disks; volumes stay"),
		func(ctx context.Context, in *struct {
			Named
			Change
		}) (*nothing, error) {
			return nil, c.Settings.DeleteVM(ctx, in.Name, in.check)
		})
	add(r, v1.RoleView, operation(http.MethodGet, "/v1/vms/{name}/text", "get-vm-text", "Show a VM's definition as it is written in ringo.yaml"),
		func(ctx context.Context, in *Named) (*body[v1.Settings], error) {
			text, err := c.Settings.VMText(in.Name)
			if err != nil {
				return nil, err
			}
			return bodyOf(visibleText(ctx, text))
		})
	add(r, v1.RoleAdminister, operation(http.MethodPut, "/v1/vms/{name}/text", "change-vm-text", "Change a VM's definition by a text as in ringo.yaml; a running VM gets at once what it can, and lists the rest as pending"),
		func(ctx context.Context, in *struct {
			Named
			Change
			Body v1.NewSettings
		}) (*body[v1.VM], error) {
			return bodyOf(c.Settings.ChangeVM(ctx, in.Name, []byte(in.Body.Text), in.check))
		})
	add(r, v1.RoleView, operation(http.MethodGet, "/v1/settings", "get-settings", "Export the node's ringo.yaml"),
		func(ctx context.Context, _ *nothing) (*body[v1.Settings], error) {
			text, err := c.Settings.Export()
			if err != nil {
				return nil, err
			}
			return bodyOf(visibleText(ctx, text))
		})
	add(r, v1.RoleAdminister, operation(http.MethodPost, "/v1/settings/check", "check-settings", "List what another ringo.yaml would change, or say why it would be refused"),
		func(_ context.Context, in *struct {
			Change
			Body v1.NewSettings
		}) (*body[[]v1.SettingsChange], error) {
			all, err := c.Settings.Preview([]byte(in.Body.Text), in.check)
			return list(all), err
		})
	add(r, v1.RoleAdminister, operation(http.MethodPut, "/v1/settings", "apply-settings", "Replace the node's ringo.yaml"),
		func(ctx context.Context, in *struct {
			Change
			Body v1.NewSettings
		}) (*body[v1.Settings], error) {
			changes, err := c.Settings.Preview([]byte(in.Body.Text), in.check)
			if _, wrong := errors.AsType[bundle.Problems](err); wrong {
				return nil, err
			} else if err == nil {
				noteChanges(ctx, changes)
			}
			return bodyOf(c.Settings.Apply(ctx, []byte(in.Body.Text), in.check))
		})
}

// newDefinition keeps the raw body too, so that omitted keys get the defaults of ringo.yaml.
type newDefinition struct {
	Body    v1.Definition
	RawBody []byte
}

// text is the definition as an entry of vms in ringo.yaml. The keys are the same, and JSON is YAML,
// so only the style changes.
func (d *newDefinition) text(c *control.Control) ([]byte, error) {
	top, err := yamltext.Parse(d.RawBody, limits.DefinitionValues)
	if err != nil {
		return nil, fault.New(http.StatusUnprocessableEntity, "the definition is refused: "+err.Error(), "")
	}
	plain(top)
	for i := 0; i+1 < len(top.Content); i += 2 {
		if top.Content[i].Value == "start-delay" {
			delay := time.Duration(d.Body.StartDelay * float64(time.Second))
			top.Content[i+1] = &yaml.Node{Kind: yaml.ScalarNode, Value: delay.String()}
		}
	}
	text, err := yaml.Dump(top, yaml.WithLineWidth(-1))
	if err != nil {
		return nil, err
	}
	return c.Settings.Tidy(d.Body.Name, text)
}

// sizeKeys are the keys whose values are bytes.
var sizeKeys = []string{"memory", "memory-min", "memory-max", "scrollback", "ram", "rate"}

// plain removes quotes, braces and empty values, and gives sizes their units.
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
			if bytes, err := strconv.ParseUint(value.Value, 10, 64); err == nil && slices.Contains(sizeKeys, c.Value) {
				value.Tag, value.Value = "", bundle.FormatSize(bytes)
			}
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
