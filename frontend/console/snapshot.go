package console

import (
	"context"
	"fmt"
	"slices"
	"text/tabwriter"
	"time"

	"ringo/api/v1"
)

var snapshotName = []arg{{"NAME", argVM}, {"WHICH", argOther}}

// snapshotCommands are the commands about snapshots.
var snapshotCommands = []command{
	{name: "snapshot list", args: vmName, required: 1, help: "lists a VM's snapshots, the oldest first", run: listSnapshots},
	{name: "snapshot create", args: snapshotName, required: 2, note: "this may take a while\n",
		help: "takes a snapshot of a VM's definition and disks, and of its memory if it runs", run: takeSnapshot},
	{name: "snapshot revert", args: snapshotName, required: 2, note: "this may take a while\n",
		help: "reverts a VM to a snapshot; its current state is lost", run: revert},
	{name: "snapshot delete", args: snapshotName, required: 2, help: "forgets a snapshot; the VM stays as it is", run: deleteSnapshot},
}

func listSnapshots(_ context.Context, k *Console, args []string) (result, error) {
	all, err := k.cfg.Control().Snapshots.List(args[0])
	if err != nil {
		return result{}, err
	}
	if len(all) == 0 {
		return result{text: args[0] + ": it has no snapshots\n"}, nil
	}
	warnings := ""
	for _, s := range all {
		if s.Problem != "" {
			warnings += fmt.Sprintf("warning: snapshot %s cannot be used: %s\n", s.Name, s.Problem)
		}
	}
	return result{text: table(func(w *tabwriter.Writer) {
		fmt.Fprintln(w, "NAME\tMADE\tVM WAS\tTAKES")
		for _, s := range all {
			was := "off"
			if s.Memory {
				was = "on"
			}
			fmt.Fprintf(w, "%s\t%s\t%s\t%s\n", s.Name, made(s), was, size(s.Takes))
		}
	}) + warnings}, nil
}

func takeSnapshot(ctx context.Context, k *Console, args []string) (result, error) {
	if err := k.cfg.Control().Snapshots.Take(ctx, args[0], v1.NewSnapshot{Name: args[1]}, func(uint64) {}); err != nil {
		return result{}, err
	}
	return result{text: fmt.Sprintf("%s: snapshot %s was made\n", args[0], args[1])}, nil
}

func revert(ctx context.Context, k *Console, args []string) (result, error) {
	if err := k.cfg.Control().Snapshots.Revert(ctx, args[0], args[1], func(uint64) {}); err != nil {
		return result{}, err
	}
	text := fmt.Sprintf("%s: reverted to %s\n", args[0], args[1])
	if s, ok := k.findSnapshot(args[0], args[1]); ok {
		text += fmt.Sprintf("  all changes to its definition and volumes since %s are lost\n", made(s)) + finalLoss
		if v, err := k.cfg.Node.VMs.Find(args[0]); s.Memory && (err != nil || !v.Definition().Agent) {
			text += args[0] + ": " + v1.ClockAfterRevert + "\n"
		}
	}
	return result{text: text}, nil
}

func deleteSnapshot(_ context.Context, k *Console, args []string) (result, error) {
	text := fmt.Sprintf("%s: snapshot %s was deleted\n", args[0], args[1])
	if s, ok := k.findSnapshot(args[0], args[1]); ok {
		text += fmt.Sprintf("  the VM can no longer be reverted to %s\n", made(s))
	}
	if err := k.cfg.Control().Snapshots.Delete(args[0], args[1]); err != nil {
		return result{}, err
	}
	return result{text: text + finalLoss}, nil
}

// findSnapshot looks up a VM's snapshot by name. It ignores the snapshots of
// earlier VMs that had the same name.
func (k *Console) findSnapshot(vm, name string) (v1.Snapshot, bool) {
	all, _ := k.cfg.Control().Snapshots.List(vm) // the command itself has the error
	if i := slices.IndexFunc(all, func(s v1.Snapshot) bool { return s.Name == name }); i >= 0 {
		return all[i], true
	}
	return v1.Snapshot{}, false
}

func made(s v1.Snapshot) string { return s.Made.UTC().Format(time.DateTime) }
