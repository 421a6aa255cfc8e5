package server

import (
	"github.com/danielgtaylor/huma/v2"

	"ringo/api/keys"
)

// rightKey is where an operation keeps the name of the right with which a custom role may call it.
const rightKey = "x-ringo-right"

// operationsByRight lists the operations of each right that a custom role can have. Every other operation needs its
// built-in role.
var operationsByRight = map[keys.Rights][]string{
	keys.RightPower: {
		"start-vm", "stop-vm", "shutdown-vm", "reset-vm", "pause-vm", "resume-vm", "nmi-vm",
		"boot-vm", "shut-down-vm", "reboot-vm", "hibernate-vm", "discard-saved-state",
	},
	keys.RightConsole:  {"connect-vsock", "send-keys"},
	keys.RightSnapshot: {"take-snapshot"},
	keys.RightResize:   {"resize-memory"},
	keys.RightAlerts:   {"add-silence", "end-silence", "acknowledge-alert", "unacknowledge-alert"},
	keys.RightSync:     {"sync-replica"},
	keys.RightRevert:   {"revert-vm", "delete-snapshot", "change-snapshot"},
	keys.RightRestore:  {"list-vm-backups", "restore-in-place", "list-vm-files", "close-vm-files", "download-vm-files"},
	keys.RightMedia:    {"list-media", "insert-medium", "eject-medium"},
	keys.RightCreate:   {"get-quota", "check-provision-from", "provision-vm-from"},
	keys.RightDelete:   {"delete-vm-with-disks"},
	keys.RightMigrate:  {"move-vm", "get-obstacles"},
	keys.RightBackup:   {"run-backup-job"},
	keys.RightAudit:    {"list-audit"},
	keys.RightUsers: {
		"list-users", "create-user", "change-user", "delete-user",
		"list-groups", "create-group", "change-group", "delete-group", "list-roles", "set-role", "delete-role",
	},
}

var rightsByOperation = func() map[string]keys.Rights {
	all := map[string]keys.Rights{}
	for right, operations := range operationsByRight {
		for _, id := range operations {
			all[id] = right
		}
	}
	return all
}()

// markRole notes what an operation needs.
func markRole(op *huma.Operation, role string) {
	mark(op, roleKey, role)
	if right, ok := rightsByOperation[op.OperationID]; ok {
		mark(op, rightKey, right.Names()[0])
	}
}

// rightOf returns the right that an operation of a role needs.
func rightOf(op *huma.Operation, role string) keys.Rights {
	if right, ok := rightsByOperation[op.OperationID]; ok {
		return right
	}
	return keys.RestOf(role)
}
