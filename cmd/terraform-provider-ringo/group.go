package main

import (
	"errors"
	"slices"

	v1 "ringo/api/v1"
)

var groupFields = []field{
	{name: "name", mode: required, replaces: true},
	{name: "role", mode: required, about: "A built-in or a custom role."},
	{name: "tags", kind: kindSet, about: "Limits the role to VMs with one of these tags."},
	{name: "members", kind: kindSet, about: "Local users."},
	{name: "comment"},
}

type groups struct{}

func (groups) read(o *operation, state object) (object, error) {
	all, err := o.on("").Access().Groups(o.ctx)
	i := slices.IndexFunc(all, func(g v1.Group) bool { return g.Name == state.text("name") })
	if i < 0 {
		return nil, err
	}
	return fromAPI(groupFields, all[i]), nil
}

func (groups) check(*operation, object, object, object) error { return nil }

func (groups) create(o *operation, config object) (object, error) {
	done, err := o.on("").Access().AddGroup(o.ctx, v1.Group{
		Name: config.text("name"), Role: config.text("role"), Comment: config.text("comment"),
		Tags: v1.NamesOf(config.texts("tags")...), Members: v1.NamesOf(config.texts("members")...),
	})
	if err != nil {
		return nil, err
	}
	o.warnAll(done.Warnings)
	return config, nil
}

func (g groups) update(o *operation, config, prior object) (object, error) {
	now, err := g.read(o, prior) // a member may have been deleted in this apply
	if err != nil {
		return prior, err
	}
	tags, members := config.texts("tags"), config.texts("members")
	leaving := slices.DeleteFunc(now.texts("members"), func(name string) bool { return slices.Contains(members, name) })
	done, err := o.on("").Access().ChangeGroup(o.ctx, prior.text("name"), v1.GroupChange{
		Role: config.text("role"), Tags: v1.NamesOf(tags...), AllVMs: len(tags) == 0,
		Add: v1.NamesOf(members...), Remove: v1.NamesOf(leaving...), Comment: new(config.text("comment")),
	})
	o.warnAll(done.Warnings)
	return prior, err
}

func (groups) delete(o *operation, state object) error {
	done, err := o.on("").Access().RemoveGroup(o.ctx, state.text("name"))
	o.warnAll(done.Warnings)
	if notFound(err) {
		return nil
	}
	return err
}

var roleFields = []field{
	{name: "name", mode: required, replaces: true},
	{name: "rights", kind: kindSet, mode: required, about: "What it allows besides the role view, as ringoctl role rights lists it."},
	{name: "comment"},
}

type roles struct{}

func (roles) read(o *operation, state object) (object, error) {
	all, err := o.on("").Access().Roles(o.ctx)
	i := slices.IndexFunc(all.Roles, func(r v1.Role) bool { return r.Name == state.text("name") && !r.BuiltIn })
	if i < 0 {
		return nil, err
	}
	return fromAPI(roleFields, all.Roles[i]), nil
}

func (roles) check(*operation, object, object, object) error { return nil }

func (r roles) create(o *operation, config object) (object, error) {
	existing, err := r.read(o, config)
	if existing != nil {
		err = errors.New("it exists already; import it")
	}
	if err == nil {
		_, err = r.update(o, config, config)
	}
	if err != nil {
		return nil, err
	}
	return config, nil
}

func (roles) update(o *operation, config, prior object) (object, error) {
	d := v1.RoleDefinition{Rights: v1.NamesOf(config.texts("rights")...), Comment: config.text("comment")}
	done, err := o.on("").Access().PutRole(o.ctx, prior.text("name"), d)
	o.warnAll(done.Warnings)
	return prior, err
}

func (roles) delete(o *operation, state object) error {
	done, err := o.on("").Access().RemoveRole(o.ctx, state.text("name"))
	o.warnAll(done.Warnings)
	if notFound(err) {
		return nil
	}
	return err
}
