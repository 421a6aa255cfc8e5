package v1

// PendingChange is a change of a VM's definition that is not in effect yet.
type PendingChange struct {
	Key    string `json:"key" doc:"such as memory, console.device or disks[1]"`
	Old    string `json:"old,omitempty" doc:"the value in effect; nothing: there is none"`
	New    string `json:"new,omitempty" doc:"the value that waits; nothing: it is removed"`
	Reason string `json:"reason,omitempty" doc:"why hot-plug has not applied it; nothing: it needs a stop and a start"`
}
