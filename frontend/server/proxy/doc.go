// Package proxy connects a node to the APIs of other nodes. It forwards requests, implements
// control.Peers, and carries live migrations. A request goes with a token of its user.
//
// Imports allowed: frontend/adopt, api/keys, frontend/server/auth, api/v1, cluster/member, control, control/fault,
// internal/cork, node/migration, node/vm.
package proxy
