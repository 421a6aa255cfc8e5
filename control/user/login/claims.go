package login

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"ringo/internal/limits"
)

// claims are what a provider says of a user.
type claims map[string]any

// at returns the named claim. If there is none, it follows name as a path, such as realm_access.roles.
func (c claims) at(name string) any {
	first, rest, _ := strings.Cut(name, ".")
	if inner, ok := c[first].(map[string]any); ok && c[name] == nil {
		return claims(inner).at(rest)
	}
	return c[name]
}

func (c claims) text(name string) string {
	s, _ := c.at(name).(string)
	return s
}

// strings returns the values of a claim that holds a list. Some providers send a single value as a plain string.
// ZITADEL sends an object whose keys are the values, each mapped to a nested object.
func (c claims) strings(name string) (all []string) {
	if object, ok := c.at(name).(map[string]any); ok {
		return slices.DeleteFunc(slices.Sorted(maps.Keys(object)), func(key string) bool {
			_, nested := object[key].(map[string]any)
			return !nested
		})
	}
	list, ok := c.at(name).([]any)
	if !ok {
		list = []any{c.at(name)}
	}
	for _, v := range list {
		if s, ok := v.(string); ok {
			all = append(all, s)
		}
	}
	return all
}

// name is the user's, from a claim or for "" from the usual ones.
func (c claims) name(from string) string {
	if from != "" {
		return c.text(from)
	}
	return cmp.Or(c.text("preferred_username"), c.text("email"))
}

// describe explains what the provider sent in the groups claim, so that an administrator can correct the
// definition.
func (c claims) describe(name string) string {
	const most = 200 // bytes
	switch values := c.strings(name); {
	case c.at(name) == nil:
		sent := slices.DeleteFunc(slices.Sorted(maps.Keys(c)), func(key string) bool { return c[key] == nil })
		return fmt.Sprintf("the claim %.80q is missing; the provider has sent %s", name, limits.Cut(fmt.Sprintf("%.60q", sent), most))
	case len(values) == 0:
		return fmt.Sprintf("the claim %.80q has no names", name)
	default:
		return fmt.Sprintf("the claim %.80q has %s", name, limits.Cut(fmt.Sprintf("%.80q", values), most))
	}
}
