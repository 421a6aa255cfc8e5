// Package ha hands VMs over to the cluster and back, and sets their placement rules.
package ha
