package server

import (
	"context"
	"errors"
	"net/http"

	"ringo/api/bundle"
	"ringo/api/errcode"
	v1 "ringo/api/v1"
	"ringo/control"
	"ringo/control/fault"
	"ringo/frontend/server/auth"
)

func defineRoutes(r *routes, c *control.Control) {
	add(r, v1.RoleAdminister, created(operation(http.MethodPost, "/v1/vms", "create-vm", "Define a VM; it is not started")),
		func(ctx context.Context, in *newDefinition) (*body[v1.VM], error) {
			text, err := c.Editor.TextOf(&in.Body, in.RawBody)
			if err != nil {
				return nil, err
			}
			v, err := c.Editor.CreateVM(text)
			if err == nil {
				noteNewVM(ctx, c, v.Name)
			}
			return bodyOf(v, fault.WithoutLines(err, nil))
		})
	add(r, v1.RoleAdminister, operation(http.MethodPut, "/v1/vms/{name}", "change-vm", "Change a VM's definition; a running VM gets at once what it can, and lists the rest as pending"),
		func(ctx context.Context, in *struct {
			Named
			Change
			newDefinition
		}) (*body[v1.VM], error) {
			if in.Body.Name != in.Name {
				return nil, errcode.Invalid.New("the definition has the name "+in.Body.Name, "POST /v1/vms/NAME/rename gives a VM another name")
			}
			text, err := c.Editor.TextOf(&in.Body, in.RawBody)
			if err != nil {
				return nil, err
			}
			v, err := c.Editor.ChangeVM(ctx, in.Name, text, in.check)
			return bodyOf(v, fault.WithoutLines(err, nil))
		})
	add(r, v1.RoleAdminister, operation(http.MethodDelete, "/v1/vms/{name}", "delete-vm", "Delete a VM that is off, with its RAM disks; volumes stay"),
		func(ctx context.Context, in *struct {
			Named
			Change
			DiscardTPM bool `query:"discard-tpm" doc:"also discard its TPM, permanently; without this a VM with a TPM is refused"`
		}) (*nothing, error) {
			return nil, c.Editor.DeleteVM(ctx, in.Name, in.DiscardTPM, in.check)
		})
	add(r, v1.RoleView, operation(http.MethodGet, "/v1/vms/{name}/text", "get-vm-text", "Show a VM's definition as it is written in ringo.yaml"),
		func(ctx context.Context, in *Named) (*body[v1.Settings], error) {
			if lost := auth.From(ctx).Lost; lost != nil {
				markPartial(ctx, []string{lost.Node})
				return bodyOf(visibleText(ctx, v1.Settings{Text: lost.Definition}))
			}
			text, err := c.Editor.VMText(in.Name)
			if err != nil {
				return nil, err
			}
			return bodyOf(visibleText(ctx, text))
		})
	add(r, v1.RoleAdminister, operation(http.MethodPut, "/v1/vms/{name}/text", "change-vm-text", "Change a VM's definition by a text as in ringo.yaml; a running VM gets at once what it can, and lists the rest as pending"),
		func(ctx context.Context, in *namedChange[v1.NewSettings]) (*body[v1.VM], error) {
			return bodyOf(c.Editor.ChangeVM(ctx, in.Name, []byte(in.Body.Text), in.check))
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
		func(_ context.Context, in *newSettings) (*body[[]v1.SettingsChange], error) {
			return listOf(c.Settings.Preview([]byte(in.Body.Text), in.check))
		})
	add(r, v1.RoleAdminister, operation(http.MethodPut, "/v1/settings", "apply-settings", "Replace the node's ringo.yaml"),
		func(ctx context.Context, in *newSettings) (*body[v1.Settings], error) {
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

type newSettings struct {
	Change
	Body v1.NewSettings
}
