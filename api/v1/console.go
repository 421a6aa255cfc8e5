package v1

// ConsoleMessage is a text message on the WebSocket GET /v1/vms/NAME/console,
// whose binary messages carry the guest's output. The node sends it to report
// the console's state. A client sends one with only Take set, to take over the
// keyboard.
type ConsoleMessage struct {
	// At is the position of the next byte in the guest's output. To resume
	// after a broken connection, ask for from=POSITION.
	At uint64 `json:"at" doc:"position of the next byte of output"`
	// Live is the position at which new output begins. Everything before it is
	// replayed, so a terminal's answers to that part must not reach the guest.
	Live uint64 `json:"live"`
	// Lost is how many bytes before At are gone, because they were not read in time.
	Lost     uint64 `json:"lost,omitempty"`
	Keyboard bool   `json:"keyboard" doc:"this client's input reaches the guest"`
	Typist   string `json:"typist,omitempty" doc:"the other user who has the keyboard"`
	State    string `json:"state" doc:"state of the VM"`
	Reason   string `json:"reason,omitempty" doc:"why the VM is off"`
	Take     bool   `json:"take,omitempty" doc:"sent by a client to take the keyboard"`
}

// MaxTypedText is the most characters of Keys.Text.
const MaxTypedText = 512

// Keys is the body of POST /v1/vms/NAME/keys. The text is typed first.
type Keys struct {
	Text     string   `json:"text,omitempty" maxLength:"512" doc:"characters to type; the audit log does not record them"`
	Keys     []string `json:"keys,omitempty" maxItems:"64" doc:"combinations to press one after the other, such as ctrl-alt-delete, f8 or enter"`
	Keyboard string   `json:"keyboard,omitempty" maxLength:"16" doc:"the guest's keyboard layout, for the text. Default: the VM's key keyboard"`
}
