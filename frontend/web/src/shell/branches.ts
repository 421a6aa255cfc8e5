// The branches of the tree: nodes, or folders.
import {to} from "../format"
import {on} from "../route"
import {state} from "../state"
import {folderAddress, foldersOf, pathsTo} from "../vm/folders"
import type {Listed} from "../vm/inventory"

export interface Branch {
	key: string // a node, or the path of a folder; empty for the VMs that have none
	label: string
	address?: string
	look?: string // of its dot
	above: string[] // the keys of the branches that hold it
	vms: Listed[]
	all: Listed[] // with the VMs of the branches in it
}

// byNode keeps a node without VMs if the search finds its name.
export function byNode(vms: Listed[], wanted: string): Branch[] {
	const members =
		state.cluster?.members.filter(m => !m.witness) ??
		(state.node ? [{...state.node, problem: undefined, away: false}] : [])
	const groups = Map.groupBy(vms, vm => vm.node)
	const branch = (node: string): Branch => {
		const m = members.find(m => m.name === node)
		const vms = groups.get(node) ?? []
		return {
			key: node,
			label: node || "On no node",
			address: m && !m.problem ? on(state.cluster ? node : undefined, to("node")) : undefined,
			look: !m ? "" : m.problem ? "crashed" : m.away || !m.health.ok ? "paused" : "running",
			above: [],
			vms,
			all: vms,
		}
	}
	return [...new Set([...members.map(m => m.name), ...groups.keys()])]
		.map(branch)
		.filter(b => b.vms.length || b.key.toLowerCase().includes(wanted.trim().toLowerCase()))
}

export function byFolder(vms: Listed[]): Branch[] {
	const branch = (folder: string): Branch => ({
		key: folder,
		label: folder.split("/").at(-1) || "In no folder",
		address: folder ? folderAddress(folder) : undefined,
		above: pathsTo(folder).slice(0, -1),
		vms: [],
		all: [],
	})
	const all = new Map([...foldersOf(vms), ""].map(folder => [folder, branch(folder)]))
	for (const vm of vms) {
		const own = all.get(vm.folder ?? "")!
		own.vms.push(vm)
		for (const key of [...own.above, own.key]) all.get(key)!.all.push(vm)
	}
	return [...all.values()].filter(b => b.all.length)
}
