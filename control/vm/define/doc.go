// Package define creates, changes, renames and deletes the definitions of VMs.
//
// A definition is YAML text, and is edited as text, so that its comments survive. A local VM's definition is
// stored in the node's ringo.yaml. An HA VM's definition is in the cluster's state, where a change is one log
// entry that is refused if the VM has changed meanwhile. On one node, the VM's lock serializes changes.
//
// # Checks
//
// One function, save, checks and stores each definition.
//
// A text is first parsed into a draft, with errors that name its lines. It is then searched for obstacles:
// things that would keep the VM from ever starting, such as a missing volume. A user can force a definition past
// obstacles, which then become warnings. What the stored definition already has is not checked again, so an old
// obstacle does not block an unrelated change.
//
// # Failures
//
// An operation that needs new volumes creates them first, and then stores the definition in one step. If it fails,
// it deletes these volumes again. The exceptions are vm.ErrInDoubt and ErrReplaced: the definition may have been
// stored, so the volumes must stay.
package define
