package v1

import "time"

// Roles, from least to most. Each may do what the ones before it may.
const (
	RoleView       = "view"       // look at everything but users
	RoleOperate    = "operate"    // turn VMs on and off, and type at their consoles
	RoleAdminister = "administer" // all else
)

// Login is the body of POST /v1/login.
type Login struct {
	User     string `json:"user" maxLength:"63"`
	Password string `json:"password" maxLength:"256"`
}

// Session says who asks, and until when he may.
type Session struct {
	User    string     `json:"user"`
	Role    string     `json:"role" enum:"view,operate,administer"`
	By      string     `json:"by" enum:"session,token,certificate" doc:"how the user has authenticated"`
	Expires *time.Time `json:"expires,omitempty" doc:"a session ends earlier if it is not used"`
}

// NewToken is the body of POST /v1/tokens.
type NewToken struct {
	Role string `json:"role,omitempty" enum:"view,operate,administer" doc:"at most that of the user; nothing: that"`
	Days int    `json:"days,omitempty" minimum:"1" maximum:"3650" doc:"how long it is good; nothing: 90"`
}

// Token is a token for programs, sent as "Authorization: Bearer TOKEN". It is shown
// once.
type Token struct {
	Token   string    `json:"token"`
	User    string    `json:"user"`
	Role    string    `json:"role" enum:"view,operate,administer"`
	Expires time.Time `json:"expires"`
}
