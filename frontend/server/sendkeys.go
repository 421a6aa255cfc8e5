package server

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"ringo/api/bundle"
	"ringo/api/errcode"
	v1 "ringo/api/v1"
	"ringo/control/fault"
	"ringo/frontend/keystroke"
	"ringo/internal/wait"
	"ringo/node/vm"
)

// strokePause is the time between two key strokes, which the guest must keep up with.
const strokePause = 20 * time.Millisecond

func (s *Server) sendKeysRoute(r *routes) {
	add(r, v1.RoleOperate, operation(http.MethodPost, "/v1/vms/{name}/keys", "send-keys", "Type text and press keys on a VM's keyboard"),
		func(ctx context.Context, in *namedBody[v1.Keys]) (*nothing, error) {
			v, err := s.cfg.Node.VMs.Find(in.Name)
			if err != nil {
				return nil, err
			}
			strokes, err := strokesOf(in.Body, v.Latest())
			if err != nil {
				return nil, err
			}
			noteAudit(ctx, in.Name, fmt.Sprintf("characters=%d keys=%s", utf8.RuneCountInString(in.Body.Text), strings.Join(in.Body.Keys, ",")))
			return nil, press(ctx, v, strokes)
		})
}

func strokesOf(k v1.Keys, d *bundle.VM) ([]keystroke.Stroke, error) {
	if k.Text == "" && len(k.Keys) == 0 {
		return nil, fault.Field("keys", "give a text or keys")
	}
	layout, err := keystroke.LayoutOf(cmp.Or(k.Keyboard, d.Keyboard, "en-us"), d.OS == bundle.OSWindows)
	if err != nil {
		return nil, fault.Field("keyboard", "%v", err)
	}
	strokes, err := layout.Text(k.Text)
	if err != nil {
		return nil, fault.Field("text", "%v", err)
	}
	for i, text := range k.Keys {
		stroke, err := layout.Combination(text)
		if err != nil {
			return nil, fault.Field(fmt.Sprintf("keys[%d]", i), "%v", err)
		}
		strokes = append(strokes, stroke)
	}
	return strokes, nil
}

// press stops at the first stroke that finds the VM not running, since the keyboard would keep it for later.
func press(ctx context.Context, v *vm.VM, strokes []keystroke.Stroke) error {
	for i, stroke := range strokes {
		screen, err := v.Screen()
		if err == nil && !screen.Running {
			err = errcode.Conflict.New("the VM "+v.Name()+" is not running", "")
		}
		if err != nil && i > 0 {
			return fmt.Errorf("only %d of %d key strokes were sent: %w", i, len(strokes), err)
		}
		if err != nil {
			return err
		}
		for _, code := range stroke {
			screen.Input.Key(code, true)
		}
		for _, code := range slices.Backward(stroke) {
			screen.Input.Key(code, false)
		}
		if !wait.Sleep(ctx, strokePause) {
			return ctx.Err()
		}
	}
	return nil
}
