// Package owners has the limits of the role own: which media and backups an owner may use, and the quota within
// which an owner creates VMs from templates. An owner's VMs are those with one of the owner's tags, so users with
// a common tag share VMs, and each one's quota counts them all. Administrators pass every check.
package owners
