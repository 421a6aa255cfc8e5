// The VMs of the whole cluster. Events keep the shown node's VMs current; the
// other VMs are as last polled.
import {type Schema, target} from "../api"
import {addressesOf, stateOf, to} from "../format"
import {type ClusterVM, keyOf} from "../overview"
import {isOn, latest, state, visit} from "../state"

export type Listed = Schema["ClusterVM"] & {
	id: string // a local VM's name is unique only on its node
	vmID?: string // the ID that the API has for it
	node: string // empty: an HA VM that is on no node
	"restart-at"?: string
	hasFirmware?: boolean
}

export const byName = new Intl.Collator("en", {numeric: true}).compare

export function allVMs(): Listed[] {
	const node = state.node?.name ?? ""
	const live = state.connected || !state.cluster
	// A volume that has grown through another node causes no event here.
	const polled = new Map(state.cluster?.vms.filter(vm => vm.node === node).map(vm => [vm.name, vm.storage]))
	const own = [...(live ? state.vms.values() : [])].map(
		(vm): Listed => ({
			...vm,
			id: `${node}/${vm.name}`,
			vmID: vm.id,
			node,
			protected: !!vm.protected,
			tags: latest(vm).tags,
			folder: latest(vm).folder,
			memory: vm.definition.memory,
			vcpus: vm.definition.vcpus ?? 1,
			uptime: (Date.now() - vm.since) / 1000,
			hasFirmware: !!vm.definition.firmware,
			pending: vm.pending?.length,
			storage: polled.get(vm.name) ?? vm.storage,
		}),
	)
	const isMissing = (vm: Schema["ClusterVM"]): boolean => {
		if (vm.node !== node) return !(vm.protected && state.vms.get(vm.name)?.protected)
		// An HA VM that the cluster has assigned to this node has no events until the node may start it.
		return vm.protected && !isOn(vm) && !state.vms.has(vm.name)
	}
	const others = (state.cluster?.vms ?? []).filter(vm => !live || isMissing(vm))
	const listed = (vm: ClusterVM): Listed => ({
		...vm,
		id: keyOf(vm),
		vmID: vm.id,
		node: vm.node ?? "",
		uptime: vm.uptime && (Date.now() - vm.since) / 1000,
	})
	return [...own, ...others.map(listed)].sort((a, b) => byName(a.name, b.name))
}

// matches finds the VMs that have each word in their name, node, state, tags, folder or addresses.
export function matches(search: string): (vm: Listed) => boolean {
	const wanted = search.toLowerCase().split(/\s+/).filter(Boolean)
	return vm =>
		wanted.every(w =>
			[
				vm.name,
				vm.node,
				vm.state === "created" ? "stopped" : vm.state,
				stateOf(vm),
				...(vm.tags ?? []),
				vm.folder ?? "",
				...addressesOf(vm),
			].some(text => text.toLowerCase().includes(w)),
		)
}

// show navigates to a VM on its node. If that node is lost, it stays on the
// current node.
export const show = (vm: {name: string; node?: string; state?: string}, ...tab: string[]): void =>
	visit((vm.state !== "unknown" && vm.node) || target.node, to("vms", vm.name, ...tab))

export function VMLink({
	vm,
	tab,
	label,
}: {
	vm: {name: string; node?: string; state: string}
	tab?: string
	label?: string
}) {
	const path = tab ? [tab] : []
	if (vm.state === "unknown" && state.vms.has(vm.name)) return <span>{label ?? vm.name}</span> // a link would lead to this node's VM of the same name
	return (
		<a
			href={to("vms", vm.name, ...path)}
			onClick={e => {
				if (!e.ctrlKey && !e.metaKey) show(vm, ...path)
			}}
		>
			{label ?? vm.name}
		</a>
	)
}
