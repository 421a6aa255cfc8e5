package v1

// Right is a part of what the built-in roles allow. A custom role is a set of rights.
type Right struct {
	Name string `json:"name"`
	Role string `json:"role" doc:"the lowest built-in role that has it"`
	Text string `json:"text" doc:"what it allows"`
}

// RoleDefinition is the body of PUT /v1/roles/NAME.
type RoleDefinition struct {
	Rights  Names  `json:"rights" doc:"what the role allows, besides all that the role view allows"`
	Comment string `json:"comment,omitempty" maxLength:"255"`
}

// Role is a built-in or a custom role.
type Role struct {
	Name string `json:"name"`
	RoleDefinition
	BuiltIn bool  `json:"built-in,omitempty"`
	Groups  Names `json:"groups,omitempty" doc:"the groups that have it"`
}

// Roles is the answer of GET /v1/roles.
type Roles struct {
	Roles  []Role  `json:"roles" doc:"the built-in ones first"`
	Rights []Right `json:"rights" doc:"all that a custom role can have"`
}

// Group gives a role to local users. It is also the body of POST /v1/groups.
type Group struct {
	Name    string `json:"name" maxLength:"63"`
	Role    string `json:"role" maxLength:"63" doc:"a built-in or a custom role"`
	Tags    Names  `json:"tags,omitempty" doc:"the role is limited to VMs with one of these tags"`
	Members Names  `json:"members,omitempty" doc:"local users"`
	Comment string `json:"comment,omitempty" maxLength:"255"`
}

// GroupChange is the body of PATCH /v1/groups/NAME. What it leaves out stays.
type GroupChange struct {
	Role    string  `json:"role,omitempty" maxLength:"63" doc:"a built-in or a custom role"`
	Tags    Names   `json:"tags,omitempty" doc:"limit the role to VMs with one of these tags"`
	AllVMs  bool    `json:"all-vms,omitempty" doc:"remove the limit to tags"`
	Add     Names   `json:"add,omitempty" doc:"users who become members"`
	Remove  Names   `json:"remove,omitempty" doc:"members who leave"`
	Comment *string `json:"comment,omitempty" maxLength:"255"`
}
