package usb

// Turn is a lock for who waits for devices while he has it. It is a channel because the clock
// of a synctest stands still while somebody waits for a sync.Mutex.
type Turn chan struct{}

// NewTurn returns one that nobody has.
func NewTurn() Turn { return make(Turn, 1) }

// Lock waits for it.
func (t Turn) Lock() { t <- struct{}{} }

// Unlock passes it on.
func (t Turn) Unlock() { <-t }
