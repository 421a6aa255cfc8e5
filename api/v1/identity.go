package v1

// VMIdentity tells which VM a backup or an export is of. It is empty until the upgrade to 0.5 is final.
type VMIdentity struct {
	ID          string   `json:"id,omitempty" maxLength:"26" doc:"the VM's ID"`
	FormerNames []string `json:"former-names,omitempty" maxItems:"64" doc:"the names that the VM has had, the oldest first"`
	Claim       VMClaim  `json:"claim,omitzero" doc:"absent if the VM has always had an ID"`
}

// VMClaim describes a VM at the time when it got its ID. Backups and replicas without an ID belong to the VM if they
// have this name and UUID.
type VMClaim struct {
	Name string `json:"name" maxLength:"63"`
	UUID string `json:"uuid,omitempty" maxLength:"36" doc:"absent if it was derived from the name"`
}

// Identity returns the VM's ID, former names and claim.
func (v *VM) Identity() VMIdentity {
	return VMIdentity{ID: v.ID, FormerNames: v.FormerNames, Claim: v.Claim}
}
