// The order and the lines of a VM's snapshots as a tree.
import type {Schema} from "../api"

type Snapshot = Schema["Snapshot"]

// asTree puts each snapshot behind the one that it stems from, with the lines that lead to it. Only a fork is indented,
// so that a long line stays narrow. The bases of backups, which stem from nothing, come last.
export function asTree(all: Snapshot[]): {snapshot: Snapshot; lines: string}[] {
	const usable = all.filter(s => !s.backup)
	const isFlat = !usable.some(s => s["stems-from"]) // an earlier release does not tell
	const children = Map.groupBy(usable, s => s["stems-from"] ?? "")
	const branch = (parent: string, indent: string): ReturnType<typeof asTree> =>
		(children.get(parent) ?? []).flatMap((snapshot, i, siblings) => {
			const fork = i < siblings.length - 1 ? ["├ ", "│ "] : ["└ ", "  "]
			const [first, below] = siblings.length === 1 || isFlat ? ["", ""] : fork
			return [{snapshot, lines: indent + first}, ...branch(snapshot.name, indent + below)]
		})
	return [...branch("", ""), ...all.filter(s => s.backup).map(snapshot => ({snapshot, lines: ""}))]
}
