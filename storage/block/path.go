package block

// Path is the status of one path to a LUN.
type Path struct {
	Portal string
	State  string // active, slower, standby, or down
	Why    string // why it is down
}
