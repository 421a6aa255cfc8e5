package v1

// SharedChanges lists the changes that a text makes to a cluster's networks, SANs and pools.
type SharedChanges struct {
	Changes  []NodeChange `json:"changes"`
	Warnings []string     `json:"warnings,omitempty" doc:"the nodes that have not answered"`
}

// NodeChange is a change of one node's ringo.yaml.
type NodeChange struct {
	Node string `json:"node"`
	SettingsChange
}
