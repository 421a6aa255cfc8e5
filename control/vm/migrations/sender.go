package migrations

import (
	"ringo/api/errcode"
	v1 "ringo/api/v1"
	"ringo/control/cluster/peers"
	"ringo/control/user/users"
)

// senderFor returns the user in whose name a VM is sent. A node accepts VMs only from administrators, since the sender
// chooses their definitions. So for a user who has just the right to migrate, this node is the sender. It then keeps
// the VM within its cluster, its networks and its encryption.
func (m *Manager) senderFor(u users.User, move v1.Move) (users.User, error) {
	if u.Role == v1.RoleAdminister {
		return u, nil
	}
	switch member, _ := peers.FindMember(m.Cluster.Member, move.To); {
	case member == "":
		return u, errcode.Forbidden.New("to: only an administrator migrates a VM to a node that is no member of the cluster", "give a member's name")
	case move.Networks != "" || move.Decrypt:
		return u, errcode.Forbidden.New("only an administrator migrates a VM with networks or decrypt", "ask an administrator")
	}
	return m.Cluster.SystemUser(), nil
}
