package virtio

import "ringo/snapshot"

// Stateless is embedded by a Model without driver-set state and without configuration. It embeds this.
type Stateless struct{}

func (Stateless) ReadConfig([]byte)                {}
func (Stateless) WriteConfig(uint64, []byte)       {}
func (Stateless) Ready()                           {}
func (Stateless) Reset()                           {}
func (Stateless) Save(*snapshot.Encoder)           {}
func (Stateless) Restore(*snapshot.Decoder) func() { return func() {} }
