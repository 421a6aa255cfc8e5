package v1

// Finalize is the body of POST /v1/cluster/finalize.
type Finalize struct {
	DryRun bool `json:"dry-run,omitempty" doc:"only check, and list the effects"`
}

// Finalization is the answer to a Finalize.
type Finalization struct {
	From    string   `json:"from" doc:"the level before; equal to to if the upgrade was final already"`
	To      string   `json:"to"`
	Effects []string `json:"effects,omitempty" doc:"what ends and what begins"`
	Behind  []string `json:"behind,omitempty" doc:"nodes that have not taken the new level yet; they do when they are back"`
}
