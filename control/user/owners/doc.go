// Package owners enforces the limits of the role own: which media and backups an owner may use, and the quota
// within which an owner creates VMs from templates. Administrators pass every check.
//
// An owner's VMs are the VMs that have one of the owner's tags. Users with a
// common tag therefore share VMs, and these count toward the quota of each of
// them.
package owners
