package v1

// PendingChange is a change of a VM's definition that is not in effect yet.
type PendingChange struct {
	Key    string `json:"key" doc:"such as memory, console.device or disks[1]"`
	Old    string `json:"old,omitempty" doc:"the value in effect; absent if the key is unset"`
	New    string `json:"new,omitempty" doc:"the pending value; absent if the key is removed"`
	Reason string `json:"reason,omitempty" doc:"why hot-plug has not applied the change; absent if it needs a stop and a start"`
}
