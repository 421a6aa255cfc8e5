package main

import (
	"errors"
	"fmt"
	"testing"

	"github.com/hashicorp/terraform-plugin-framework/providerserver"
	"github.com/hashicorp/terraform-plugin-go/tfprotov6"
	"github.com/hashicorp/terraform-plugin-go/tftypes"
	"github.com/stretchr/testify/require"
)

// fakeTofu makes the calls of the plugin protocol that tofu makes, and has tofu's checks of the answers.
// Configurations are JSON, in which an attribute that is left out is null.
type fakeTofu struct {
	t       *testing.T
	server  tfprotov6.ProviderServer
	schemas map[string]*tfprotov6.Schema
}

func newFakeTofu(t *testing.T, config string) *fakeTofu {
	server := providerserver.NewProtocol6(ringoProvider{})()
	schema, err := server.GetProviderSchema(t.Context(), &tfprotov6.GetProviderSchemaRequest{})
	require.NoError(t, err)
	require.NoError(t, errorOf(schema.Diagnostics))
	configured, err := server.ConfigureProvider(t.Context(), &tfprotov6.ConfigureProviderRequest{
		Config: &tfprotov6.DynamicValue{JSON: []byte(config)},
	})
	require.NoError(t, err)
	require.NoError(t, errorOf(configured.Diagnostics))
	return &fakeTofu{t, server, schema.ResourceSchemas}
}

// errorOf joins the diagnostics that are errors.
func errorOf(diagnostics []*tfprotov6.Diagnostic) error {
	var all []error
	for _, d := range diagnostics {
		if d.Severity == tfprotov6.DiagnosticSeverityError {
			all = append(all, fmt.Errorf("%s: %s", d.Summary, d.Detail))
		}
	}
	return errors.Join(all...)
}

// instance is one resource with its state.
type instance struct {
	*fakeTofu
	kind  string
	state *tfprotov6.DynamicValue
}

var absent = &tfprotov6.DynamicValue{JSON: []byte("null")}

func (f *fakeTofu) resource(kind string) *instance { return &instance{f, kind, absent} }

func (i *instance) value(v *tfprotov6.DynamicValue) tftypes.Value {
	value, err := v.Unmarshal(i.schemas[i.kind].ValueType())
	require.NoError(i.t, err)
	return value
}

// refresh reads the resource from the node into the state.
func (i *instance) refresh() {
	if i.value(i.state).IsNull() {
		return
	}
	read, err := i.server.ReadResource(i.t.Context(), &tfprotov6.ReadResourceRequest{TypeName: i.kind, CurrentState: i.state})
	require.NoError(i.t, err)
	require.NoError(i.t, errorOf(read.Diagnostics))
	i.state = read.NewState
}

// plan refreshes the state, and returns the state that a configuration would lead to.
func (i *instance) plan(config string) (*tfprotov6.DynamicValue, error) {
	i.refresh()
	wanted := &tfprotov6.DynamicValue{JSON: []byte(config)}
	plan, err := i.server.PlanResourceChange(i.t.Context(), &tfprotov6.PlanResourceChangeRequest{
		TypeName: i.kind, PriorState: i.state, Config: wanted, ProposedNewState: wanted,
	})
	require.NoError(i.t, err)
	require.Empty(i.t, plan.RequiresReplace)
	return plan.PlannedState, errorOf(plan.Diagnostics)
}

// differs reports whether a configuration has a plan that is not empty.
func (i *instance) differs(config string) bool {
	planned, err := i.plan(config)
	require.NoError(i.t, err)
	return !i.value(planned).Equal(i.value(i.state))
}

// apply plans and applies a change. Afterwards there must be nothing left to change.
func (i *instance) apply(config string) {
	i.t.Helper()
	planned, err := i.plan(config)
	require.NoError(i.t, err)
	applied, err := i.server.ApplyResourceChange(i.t.Context(), &tfprotov6.ApplyResourceChangeRequest{
		TypeName: i.kind, PriorState: i.state, Config: &tfprotov6.DynamicValue{JSON: []byte(config)}, PlannedState: planned,
	})
	require.NoError(i.t, err)
	require.NoError(i.t, errorOf(applied.Diagnostics))
	i.state = applied.NewState
	i.requireAsPlanned(i.value(planned))
	require.False(i.t, i.differs(config), "a second plan is not empty")
}

// requireAsPlanned fails where tofu would report an "inconsistent result after apply".
func (i *instance) requireAsPlanned(planned tftypes.Value) {
	result := i.value(i.state)
	require.True(i.t, result.IsFullyKnown())
	require.NoError(i.t, tftypes.Walk(planned, func(path *tftypes.AttributePath, promised tftypes.Value) (bool, error) {
		if !promised.IsFullyKnown() {
			return true, nil // look at its parts
		}
		got, _, err := tftypes.WalkAttributePath(result, path)
		if err == nil && !promised.Equal(got.(tftypes.Value)) {
			err = fmt.Errorf("planned %v, got %v", promised, got)
		}
		return false, err
	}))
}

func (i *instance) destroy() {
	i.t.Helper()
	i.apply("null")
}

// tryToDestroy returns the error of a destruction that is expected to fail, and leaves the state as it is.
func (i *instance) tryToDestroy() error {
	applied, err := i.server.ApplyResourceChange(i.t.Context(), &tfprotov6.ApplyResourceChangeRequest{
		TypeName: i.kind, PriorState: i.state, Config: absent, PlannedState: absent,
	})
	require.NoError(i.t, err)
	return errorOf(applied.Diagnostics)
}

// imported returns the resource as "tofu import" finds it.
func (f *fakeTofu) imported(kind, id string) *instance {
	found, err := f.server.ImportResourceState(f.t.Context(), &tfprotov6.ImportResourceStateRequest{TypeName: kind, ID: id})
	require.NoError(f.t, err)
	require.NoError(f.t, errorOf(found.Diagnostics))
	require.Len(f.t, found.ImportedResources, 1)
	return &instance{f, kind, found.ImportedResources[0].State}
}
