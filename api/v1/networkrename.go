package v1

// NetworkRename is the body of POST /v1/networks/NAME/rename.
type NetworkRename struct {
	Name string `json:"name" minLength:"1" maxLength:"63" doc:"the new name"`
}

// NetworkRenamed is the answer to a NetworkRename.
type NetworkRenamed struct {
	Cluster  bool     `json:"cluster,omitempty" doc:"the cluster defines the network, so it has the new name on all nodes"`
	Warnings []string `json:"warnings,omitempty" doc:"what follows later, such as a node that is down"`
}
