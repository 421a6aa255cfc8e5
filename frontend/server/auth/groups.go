package auth

import (
	"ringo/api/keys"
	"ringo/api/v1"
)

// membership is what an Identity knows about the groups of its user.
//
// Most of the server goes by an Identity's Role and Tags. For a member of groups, Narrow sets these two for each
// request, so that they never claim more than the user's grants together.
type membership struct {
	groups  v1.Names
	granted keys.Access // when the request came, before the role of a token limits it
	rights  keys.Rights // that hold for all that the request is about
}

// identifyLocal makes the identity of a user in the node's directory.
func identifyLocal(k *keys.Node, u *keys.User, method string) *Identity {
	who := identify(u, method)
	if who.groups = k.GroupNames(u); who.groups != "" {
		who.granted = k.Access(u)
		who.setGrants(who.granted)
	}
	return who
}

// setGrants gives a member of groups the role and the tags with which a request is routed.
func (who *Identity) setGrants(grants keys.Access) {
	who.Grants = grants
	who.Tags, _ = grants.Scope(keys.RestOf(v1.RoleView))
	who.setRights(grants.Throughout(who.Tags))
}

func (who *Identity) setRights(rights keys.Rights) { who.rights, who.Role = rights, rights.Role() }

// limitTo applies the LimitedRole of a token.
func (who *Identity) limitTo(role string) {
	plain, tags := keys.SplitRole(role)
	switch {
	case plain == v1.RoleExport: // its user is an administrator, so the token alone decides
		who.Role, who.Tags, who.Grants = plain, tags, nil
	case who.InGroups():
		who.setGrants(who.Grants.Limit(plain))
	default:
		who.Role = plain
	}
}

// InGroups reports whether the user's rights come from Grants.
func (who *Identity) InGroups() bool { return who.Grants != nil }

// May reports whether the user has a right for all that the request is about.
func (who *Identity) May(right keys.Rights) bool {
	if who.InGroups() {
		return who.rights.Has(right)
	}
	return keys.RightsOf(who.Role).Has(right)
}

// Narrow prepares the identity for an operation that needs a right, and reports whether the user has that for any VM.
// Afterwards Tags are the right's. vmTags is nil unless the operation is about one VM.
func (who *Identity) Narrow(right keys.Rights, vmTags func() []string) bool {
	if !who.InGroups() {
		return who.May(right)
	}
	tags, ok := who.Grants.Scope(right)
	if !ok {
		return false
	}
	who.Tags = tags
	if vmTags != nil {
		who.setRights(who.Grants.For(vmTags()))
	} else {
		who.setRights(who.Grants.Throughout(tags))
	}
	return true
}

// DependsOnTags reports whether the user can lose rights for a VM when that loses a tag.
func (who *Identity) DependsOnTags() bool { return len(who.Tags) > 0 || who.InGroups() }

// HoldsFor reports whether the rights of a request about one VM hold if that VM has the given tags.
func (who *Identity) HoldsFor(vmTags []string) bool {
	return who.Sees(vmTags) && (!who.InGroups() || who.Grants.For(vmTags).Has(who.rights))
}

// Ceiling returns the lowest built-in role that includes all that the user may do.
func (who *Identity) Ceiling() string {
	if who.InGroups() {
		return who.Grants.All().Ceiling()
	}
	return who.Role
}

// groupsChanged reports whether the user's groups or their roles give other rights than when the request came.
func (who *Identity) groupsChanged(k *keys.Node, u *keys.User) bool {
	was := who.granted
	if was == nil {
		was = keys.AccessOfRole(who.account.Role, who.account.Tags)
	}
	return !k.Access(u).Equal(was)
}

// describeGroups completes the description of a member of groups. It does not depend on the request.
func (who *Identity) describeGroups(s *v1.Session) {
	all := who.Grants.All()
	tags, _ := who.Grants.Scope(keys.RestOf(v1.RoleView))
	s.Role = all.Role()
	s.Tags = v1.NamesOf(tags...)
	s.Groups = who.groups
	s.Rights = v1.NamesOf(all.Names()...)
}
