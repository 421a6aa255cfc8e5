package v1

import "time"

// ListedSession is a login by password or by a directory that has not ended.
type ListedSession struct {
	ID      string    `json:"id" doc:"names the session, and gives no access to it"`
	User    string    `json:"user"`
	Node    string    `json:"node" doc:"the node at which the user has logged in"`
	From    string    `json:"from" doc:"the client's address at the login"`
	Client  string    `json:"client,omitempty" doc:"the User-Agent of the login, which the client has chosen"`
	Begun   time.Time `json:"begun"`
	Used    time.Time `json:"used"`
	Streams int       `json:"streams,omitempty" doc:"its open consoles, screens, transfers and event streams"`
	Current bool      `json:"current,omitempty" doc:"it has sent this request"`
}

// Sessions is the answer of GET /v1/sessions.
type Sessions struct {
	Sessions []ListedSession `json:"sessions" doc:"the newest first"`
	Warnings []string        `json:"warnings,omitempty" doc:"the nodes whose sessions are missing, and why"`
}

// EndedSessions is the answer to a request that ends sessions.
type EndedSessions struct {
	Ended    []ListedSession `json:"ended"`
	Warnings []string        `json:"warnings,omitempty" doc:"the nodes at which sessions may go on, and why"`
}

// Banner is the answer of GET /v1/login/banner.
type Banner struct {
	Text string `json:"text" doc:"plain text to show before a login; empty if there is none"`
}
