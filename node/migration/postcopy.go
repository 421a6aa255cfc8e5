package migration

import (
	"fmt"
	"time"

	"ringo/api/errcode"
	"ringo/hv/migrate"
	"ringo/node/vm"
)

// ErrPostCopy says that a migration has failed after its commit: the VM has left this node, and
// cannot go on where it is.
var ErrPostCopy = errcode.Conflict.New("the VM has left this node, but not all of its memory has followed", "look at the VM on the destination, and start it there if it has crashed")

// preparePostCopy gives the options a page server if they allow post-copy. The caller closes the result.
func (o *Options) preparePostCopy(dial Dialer) *migrate.PageServer {
	if o.AllowPostCopy {
		o.PostCopy = migrate.NewPageServer(dial)
	}
	return o.PostCopy
}

// servePages waits, after the commit of a post-copy migration, until the destination has all memory.
func (m *Manager) servePages(v *vm.VM, o *Options) error {
	defer o.PostCopy.Close()
	if err := o.PostCopy.Remainder().Commit(); err != nil {
		m.env.Log.Errorf("VM %s: %v", v.Name(), err)
	}
	begun := time.Now()
	if err := o.PostCopy.Wait(o.Abandoned); err != nil {
		// A refusal of the destination is only text here: it is no finding of the precheck.
		err = fmt.Errorf("VM %s: post-copy to %s: %w: %s", v.Name(), o.To, ErrPostCopy, err.Error())
		m.env.Log.Errorf("%v", err)
		return err
	}
	m.env.Log.Infof("VM %s: its memory has followed it to %s in %v", v.Name(), o.To, time.Since(begun).Round(time.Millisecond))
	return nil
}
