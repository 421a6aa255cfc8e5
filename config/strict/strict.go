package strict

import (
	"fmt"

	"ringo/api/bundle"
	"ringo/internal/certfile"
	"ringo/internal/limits"
	"ringo/internal/sshkey"
)

// Checker finds damaged SSH keys and certificates. It skips the values that Allow and AllowVM have exempted.
type Checker struct{ allowed map[string]bool }

// value is one value in ringo.yaml, with its key and the function that checks
// it.
type value struct {
	key, text string
	check     func(string) error
}

// Allow exempts the values of a stored bundle, which may be nil.
func (c *Checker) Allow(b *bundle.Bundle) {
	if b != nil {
		c.allow(valuesOf(b))
	}
}

// AllowVM exempts the values of a stored VM.
func (c *Checker) AllowVM(v *bundle.VM) { c.allow(valuesOfVM("", v)) }

func (c *Checker) allow(values []value) {
	if c.allowed == nil {
		c.allowed = map[string]bool{}
	}
	for _, v := range values {
		c.allowed[v.text] = true
	}
}

// Check returns the problems of a bundle. They name keys, but have no line numbers.
func (c *Checker) Check(b *bundle.Bundle) bundle.Problems { return c.check(valuesOf(b)) }

// CheckVM returns the problems of one VM. Their keys are relative to the VM's
// definition.
func (c *Checker) CheckVM(v *bundle.VM) bundle.Problems { return c.check(valuesOfVM("", v)) }

func (c *Checker) check(values []value) (all bundle.Problems) {
	for _, v := range values {
		if v.text == "" || c.allowed[v.text] || len(all) == limits.Problems {
			continue
		}
		if err := v.check(v.text); err != nil {
			all = append(all, &bundle.Problem{Key: v.key, Err: bundle.ErrValue, Msg: err.Error()})
		}
	}
	return all
}

func valuesOfVM(prefix string, v *bundle.VM) (all []value) {
	if v.CloudInit != nil {
		for i, key := range v.CloudInit.SSHKeys {
			all = append(all, value{fmt.Sprintf("%scloud-init.ssh-keys[%d]", prefix, i), key, sshkey.Check})
		}
	}
	return all
}

func valuesOf(b *bundle.Bundle) (all []value) {
	ca := func(list string, i int, text string) {
		all = append(all, value{fmt.Sprintf("%s[%d].ca", list, i), text, certfile.Check})
	}
	if u := b.Node.UPS; u != nil {
		all = append(all, value{"node.ups.ca", u.CA, certfile.Check})
	}
	for i := range b.VMs {
		all = append(all, valuesOfVM(fmt.Sprintf("vms[%d].", i), &b.VMs[i])...)
	}
	for i, t := range b.BackupTargets {
		ca("backup-targets", i, t.CA)
	}
	for i, r := range b.Receivers {
		ca("alerts", i, r.CA)
	}
	for i, l := range b.Logins {
		ca("logins", i, l.CA)
	}
	return all
}
