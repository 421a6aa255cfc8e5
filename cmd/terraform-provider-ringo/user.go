package main

import (
	"slices"

	v1 "ringo/api/v1"
)

var userFields = []field{
	{name: "name", mode: required, replaces: true},
	{name: "role", mode: required, about: "monitor, view, operate, own or administer; or none, for a user who gets roles only from groups."},
	{name: "tags", kind: kindSet, about: "Limits the role view, operate or own to VMs with one of these tags."},
	{name: "initial_password_wo", mode: writeOnly, indirect: true, about: "The first password, which the user may change. Default: a random one that nobody learns."},
}

type users struct{}

func (users) read(o *operation, state object) (object, error) {
	all, err := o.on("").Access().Users(o.ctx)
	i := slices.IndexFunc(all, func(u v1.User) bool { return u.Name == state.text("name") })
	if i < 0 {
		return nil, err
	}
	return fromAPI(userFields, all[i]), nil
}

func (users) check(*operation, object, object, object) error { return nil }

func (users) create(o *operation, config object) (object, error) {
	done, err := o.on("").Access().AddUser(o.ctx, v1.NewUser{
		Name: config.text("name"), Role: config.text("role"), Tags: v1.NamesOf(config.texts("tags")...), Password: config.text("initial_password_wo"),
	})
	if err != nil {
		return nil, err
	}
	o.warnAll(done.Warnings)
	return config, nil
}

func (users) update(o *operation, config, prior object) (object, error) {
	tags := config.texts("tags")
	done, err := o.on("").Access().ChangeUser(o.ctx, prior.text("name"), v1.UserChange{Role: config.text("role"), Tags: v1.NamesOf(tags...), AllVMs: len(tags) == 0})
	o.warnAll(done.Warnings)
	return prior, err
}

func (users) delete(o *operation, state object) error {
	done, err := o.on("").Access().RemoveUser(o.ctx, state.text("name"))
	o.warnAll(done.Warnings)
	if notFound(err) {
		return nil
	}
	return err
}
