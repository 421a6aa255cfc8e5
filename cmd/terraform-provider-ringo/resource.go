package main

import (
	"context"
	"errors"
	"fmt"
	"reflect"
	"strings"
	"time"

	"github.com/hashicorp/terraform-plugin-framework/diag"
	"github.com/hashicorp/terraform-plugin-framework/path"
	"github.com/hashicorp/terraform-plugin-framework/resource"
	"github.com/hashicorp/terraform-plugin-framework/tfsdk"

	"ringo/api/bundle"
)

// backend manages one type of resource on the nodes.
type backend interface {
	// read returns what the nodes have of a state or a configuration; nil if that certainly does not exist.
	read(o *operation, state object) (object, error)
	// check refuses a plan that would lose data or cannot work, and may complete it. prior is nil before
	// the creation. Values may be unknown.
	check(o *operation, config, prior, planned object) error
	// create and update return what read needs to find the resource, also after an error if it exists.
	create(o *operation, config object) (object, error)
	update(o *operation, config, prior object) (object, error)
	delete(o *operation, state object) error
}

// operation is one request of tofu.
type operation struct {
	*connection
	ctx         context.Context
	diagnostics *diag.Diagnostics
	subject     string // such as ringo_vm web
}

func (o *operation) warn(format string, args ...any) {
	o.diagnostics.AddWarning(o.subject+": "+fmt.Sprintf(format, args...), "")
}

func (o *operation) warnAll(warnings []string) {
	for _, w := range warnings {
		o.warn("%s", w)
	}
}

// managed is a type of resource as the framework sees it.
type managed struct {
	name, about string
	fields      []field
	backend     backend
	connection  *connection
}

// run connects, and reports the error of a step.
func (m *managed) run(ctx context.Context, d *diag.Diagnostics, verb string, of object, step func(*operation) error) {
	o := &operation{connection: m.connection, ctx: ctx, diagnostics: d, subject: strings.TrimSpace("ringo_" + m.name + " " + of.text("name"))}
	err := o.connect(ctx)
	if err == nil {
		err = step(o)
	}
	if err != nil {
		d.AddError("Cannot "+verb+" "+o.subject, err.Error())
	}
}

func (m *managed) Metadata(_ context.Context, req resource.MetadataRequest, resp *resource.MetadataResponse) {
	resp.TypeName = req.ProviderTypeName + "_" + m.name
}

func (m *managed) Schema(_ context.Context, _ resource.SchemaRequest, resp *resource.SchemaResponse) {
	resp.Schema.Description, resp.Schema.Attributes = m.about, attributes(m.fields)
}

func (m *managed) Configure(_ context.Context, req resource.ConfigureRequest, _ *resource.ConfigureResponse) {
	m.connection, _ = req.ProviderData.(*connection)
}

func (m *managed) ModifyPlan(ctx context.Context, req resource.ModifyPlanRequest, resp *resource.ModifyPlanResponse) {
	if req.Plan.Raw.IsNull() {
		return
	}
	config, prior := asObject(decode(req.Config.Raw)), asObject(decode(req.State.Raw))
	planned := plan(m.fields, config, prior)
	m.run(ctx, &resp.Diagnostics, "plan", config, func(o *operation) error {
		if err := checkValues(m.fields, config); err != nil {
			return err
		}
		return m.backend.check(o, config, prior, planned)
	})
	changed := !reflect.DeepEqual(planned, prior)
	for _, f := range m.fields {
		if f.mode == volatile && changed {
			planned[f.name] = unknown{}
		}
		if f.replaces && prior != nil && !f.same(planned[f.name], prior[f.name]) {
			resp.RequiresReplace.Append(path.Root(f.name))
		}
	}
	resp.Plan.Raw = encode(req.Plan.Raw.Type(), planned)
}

// checkRange refuses a number that the node would refuse. 0 removes a key, unless the attribute is always written.
func (f *field) checkRange(value any) error {
	n, known := value.(int64)
	if !known || n >= f.least && n <= f.most || n == 0 && f.implied == nil {
		return nil
	}
	return fmt.Errorf("%s: found %d, expected a number from %d to %d", f.name, n, f.least, f.most)
}

// checkValues refuses values that would reach the node as something else. A user whose only tag is empty
// would have all VMs.
func checkValues(fields []field, config object) error {
	var all []error
	for _, f := range fields {
		switch s := config.text(f.name); {
		case f.implied != nil && config[f.name] == "":
			all = append(all, fmt.Errorf("%s is empty; its default is %q", f.name, f.implied))
		case f.most != 0:
			all = append(all, f.checkRange(config[f.name]))
		case f.kind == kindDuration && s != "":
			if _, err := time.ParseDuration(bundle.Trim(s)); err != nil {
				all = append(all, fmt.Errorf("%s: found %q, expected a duration such as 90s or 1h30m", f.name, s))
			}
		case f.kind == kindSize && s != "":
			if _, err := bundle.ParseSize(s); err != nil {
				all = append(all, fmt.Errorf("%s: found %q, expected a size such as 512M or 20G", f.name, s))
			}
		case f.kind == kindSet:
			names, _ := config[f.name].([]any)
			for _, name := range names {
				if s, _ := name.(string); name != (unknown{}) && (s == "" || strings.Contains(s, ",")) {
					all = append(all, fmt.Errorf("%s: found %q, expected a name that is not empty and has no comma", f.name, s))
				}
			}
		case f.kind == kindObject:
			all = append(all, checkValues(f.fields, config.child(f.name)))
		case f.kind == kindMap:
			for key, entry := range config.child(f.name) {
				if entry == nil {
					all = append(all, fmt.Errorf("%s[%q] is null; leave the key out", f.name, key))
				}
				all = append(all, checkValues(f.fields, asObject(entry)))
			}
		}
	}
	return errors.Join(all...)
}

func (m *managed) Create(ctx context.Context, req resource.CreateRequest, resp *resource.CreateResponse) {
	config := asObject(decode(req.Config.Raw))
	m.run(ctx, &resp.Diagnostics, "create", config, func(o *operation) error {
		made, err := m.backend.create(o, config)
		return m.record(o, &resp.State, req.Plan, made, err)
	})
}

func (m *managed) Update(ctx context.Context, req resource.UpdateRequest, resp *resource.UpdateResponse) {
	config, prior := asObject(decode(req.Config.Raw)), asObject(decode(req.State.Raw))
	m.run(ctx, &resp.Diagnostics, "update", prior, func(o *operation) error {
		changed, err := m.backend.update(o, config, prior)
		return m.record(o, &resp.State, req.Plan, changed, err)
	})
}

// record stores the result of a creation or an update. After a failure that is what the node has, so that
// a half-made resource is not forgotten.
func (m *managed) record(o *operation, state *tfsdk.State, p tfsdk.Plan, identity object, failure error) error {
	if identity == nil {
		return failure
	}
	planned := asObject(decode(p.Raw))
	known := asObject(resolved(planned, nil))
	o.ctx = context.WithoutCancel(o.ctx)
	actual, err := m.backend.read(o, identity)
	if err == nil && actual == nil {
		err = errors.New("it has disappeared")
	}
	if err != nil {
		actual = identity
	}
	result := refreshed(m.fields, known, actual)
	if failure == nil && err == nil {
		result = asObject(resolved(planned, result))
	}
	state.Raw = encode(p.Raw.Type(), result)
	return errors.Join(failure, err)
}

func (m *managed) Read(ctx context.Context, req resource.ReadRequest, resp *resource.ReadResponse) {
	prior := asObject(decode(req.State.Raw))
	m.run(ctx, &resp.Diagnostics, "read", prior, func(o *operation) error {
		actual, err := m.backend.read(o, prior)
		switch {
		case err != nil:
		case actual == nil:
			resp.State.RemoveResource(ctx)
		default:
			resp.State.Raw = encode(req.State.Raw.Type(), refreshed(m.fields, prior, actual))
		}
		return err
	})
}

func (m *managed) Delete(ctx context.Context, req resource.DeleteRequest, resp *resource.DeleteResponse) {
	state := asObject(decode(req.State.Raw))
	m.run(ctx, &resp.Diagnostics, "destroy", state, func(o *operation) error { return m.backend.delete(o, state) })
}

// ImportState takes NAME, or NODE:NAME where several nodes have that name.
func (m *managed) ImportState(_ context.Context, req resource.ImportStateRequest, resp *resource.ImportStateResponse) {
	state := object{"name": req.ID}
	if node, name, ok := strings.Cut(req.ID, ":"); ok {
		state = object{"name": name, "node": node}
	}
	resp.State.Raw = encode(resp.State.Raw.Type(), state)
}
