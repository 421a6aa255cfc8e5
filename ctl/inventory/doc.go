// Package inventory describes VMs in the JSON of Ansible's inventory scripts.
//
// Sources: Ansible's guide to developing dynamic inventory, and the behaviour of ansible-core 2.14.
package inventory
