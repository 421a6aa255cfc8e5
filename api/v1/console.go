package v1

// ConsoleMessage is a text message of the WebSocket GET /v1/vms/NAME/console. The
// node sends it to say how things are, beside the binary messages with the guest's
// output. A client sends one with Take alone, to get the keyboard.
type ConsoleMessage struct {
	// At is the position in the guest's output of the byte that comes next. To go on
	// after a break, ask for from=POSITION.
	At uint64 `json:"at" doc:"position of the next byte of output"`
	// Live is the position from which on output is new: what comes before it was
	// printed earlier, and what a terminal answers to it must not reach the guest.
	Live uint64 `json:"live"`
	// Lost is how many bytes before At are gone, because they were not read in time.
	Lost     uint64 `json:"lost,omitempty"`
	Keyboard bool   `json:"keyboard" doc:"this client's input reaches the guest"`
	Typist   string `json:"typist,omitempty" doc:"the other user who has the keyboard"`
	State    string `json:"state" doc:"state of the VM"`
	Reason   string `json:"reason,omitempty" doc:"why the VM is off"`
	Take     bool   `json:"take,omitempty" doc:"sent by a client to take the keyboard"`
}
