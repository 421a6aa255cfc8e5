package nodesim

import (
	"net/http"
	"slices"

	"ringo/api/v1"
)

// unchanged is the result of a request that leaves the model as it is.
func unchanged(*modelVM, *machine) {}

func (c *changer) reboot(v *modelVM) change {
	return change{
		what: "reboot", runs: true, apply: unchanged,
		send: c.request(http.MethodPost, v.path()+"/reboot", v1.GuestShutdown{Timeout: 1, Force: true}),
	}
}

// hibernate also resumes the VM, so that faults strike both. Whatever they leave, it has to start.
func (c *changer) hibernate(v *modelVM) change {
	if slices.ContainsFunc(c.machines, func(m *machine) bool { return m.released }) {
		return change{}
	}
	return change{
		what: "hibernate", runs: true, refused: slices.Contains(v.disks, rawDisk), apply: unchanged,
		send: func(m *machine, _ func()) error {
			if err := c.ask(m, http.MethodPost, v.path()+"/hibernate", nil); err != nil {
				return err
			}
			return c.ask(m, http.MethodPost, v.path()+"/start", nil)
		},
	}
}
