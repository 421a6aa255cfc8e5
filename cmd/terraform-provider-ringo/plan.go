package main

import (
	"reflect"
	"slices"
)

// same reports whether two values of a field, which is no object, mean the same.
func (f *field) same(a, b any) bool { return reflect.DeepEqual(f.normalized(a), f.normalized(b)) }

// plan returns what a configuration makes of an object. prior is nil if there is none yet.
func plan(fields []field, config, prior object) object {
	planned := object{}
	for _, f := range fields {
		planned[f.name] = f.plan(config[f.name], prior[f.name])
	}
	return planned
}

func (f *field) plan(config, prior any) any {
	switch {
	case f.mode == writeOnly:
		return nil
	case f.mode == local, config == unknown{}:
		return config
	case f.mode == createOnly && prior != nil:
		return prior
	case config == nil && f.mode != optional && prior == nil:
		return unknown{}
	case config == nil && f.mode != optional:
		return prior
	case config == nil && f.initial != nil:
		return f.initial
	case config == nil:
		return f.zero()
	case f.kind == kindObject:
		return plan(f.fields, asObject(config), asObject(prior))
	case f.kind == kindMap:
		all := object{}
		for key, entry := range asObject(config) {
			all[key] = entry
			if asObject(entry) != nil {
				all[key] = plan(f.fields, asObject(entry), asObject(prior).child(key))
			}
		}
		return all
	case f.kind == kindObjects:
		all := slices.Clone(config.([]any))
		for i, entry := range all {
			if asObject(entry) != nil {
				all[i] = plan(f.fields, asObject(entry), objectAt(prior, i))
			}
		}
		return all
	case f.same(config, prior): // a plan may keep the prior spelling
		return prior
	}
	return config
}

// refreshed returns the state for what the node has, in the spelling of the prior state.
func refreshed(fields []field, prior, actual object) object {
	state := object{}
	for _, f := range fields {
		was, is := prior[f.name], actual[f.name]
		switch {
		case f.mode == writeOnly:
		case f.mode == local:
			state[f.name] = was
		case is == nil && f.mode == createOnly && was != nil:
			state[f.name] = was
		case is == nil:
			state[f.name] = f.zero()
		case f.kind == kindObject:
			state[f.name] = refreshed(f.fields, asObject(was), asObject(is))
		case f.kind == kindMap:
			all := object{}
			for key, entry := range asObject(is) {
				all[key] = refreshed(f.fields, asObject(was).child(key), asObject(entry))
			}
			state[f.name] = all
		case f.kind == kindObjects:
			all := []any{}
			for i, entry := range actual.children(f.name) {
				all = append(all, refreshed(f.fields, objectAt(was, i), entry))
			}
			state[f.name] = all
		case f.same(was, is):
			state[f.name] = was
		default:
			state[f.name] = is
		}
	}
	return state
}

// resolved returns a planned value with its unknown parts taken from the actual one. The known ones must
// stay as planned; if the node has something else by now, the next refresh finds it.
func resolved(planned, actual any) any {
	switch p := planned.(type) {
	case unknown:
		return actual
	case object:
		all := object{}
		for name, v := range p {
			all[name] = resolved(v, asObject(actual)[name])
		}
		return all
	}
	return planned
}
