package owners

import (
	"ringo/api/keys"
	v1 "ringo/api/v1"
	"ringo/control/user/users"
)

// asOwner returns a user who sees exactly the VMs that count for the quota: those for which the user has any right of an
// owner. The tags with which a member of groups arrives are only those of the request's right. ok is false if such a
// member owns nothing.
func (m *Manager) asOwner(u users.User) (_ users.User, ok bool) {
	k := m.Users.Keys()
	account := k.User(u.Name)
	if u.Grants == nil || account == nil {
		return u, true
	}
	u.Tags = nil
	for _, g := range k.Access(account) { // not u.Grants, which a token may have limited
		if !keys.RightsOf(v1.RoleOperate).Has(g.Rights) {
			u.Tags = append(u.Tags, g.Tags...)
		}
	}
	return u, len(u.Tags) > 0
}
