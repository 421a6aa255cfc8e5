package server

import (
	"context"

	"ringo/api/keys"
	"ringo/api/v1"
	"ringo/control/vm/vms"
	"ringo/frontend/server/auth"
)

// readsSecrets reports whether the user may read the secrets of guests.
func readsSecrets(ctx context.Context) bool { return keys.Allows(auth.From(ctx).Role, v1.RoleOperate) }

// readsAudit reports whether the user may read the lines of the log that repeat the audit log.
func readsAudit(ctx context.Context) bool { return auth.From(ctx).May(keys.RightAudit) }

// visible is a VM as the user may see it.
func visible(ctx context.Context, v v1.VM) v1.VM {
	if readsSecrets(ctx) {
		return v
	}
	return vms.Redact(v)
}

// visibleAnswer hides the secrets of guests in the answers that changes have in common. A custom role can allow a change
// without allowing to read those.
func visibleAnswer(ctx context.Context, answer any) (any, error) {
	switch x := answer.(type) {
	case v1.VM:
		return visible(ctx, x), nil
	case v1.ProvisionPlan:
		text, err := visibleText(ctx, v1.Settings{Text: x.Text})
		x.Text = text.Text
		return x, err
	}
	return answer, nil
}

// visibleText is ringo.yaml, or a VM's entry in it, as the user may see it.
func visibleText(ctx context.Context, s v1.Settings) (v1.Settings, error) {
	if readsSecrets(ctx) {
		return s, nil
	}
	return vms.RedactSettings(s)
}
