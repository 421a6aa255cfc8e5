// The cluster with all its VMs. A poll fetches only what has changed, unless a view needs more.
import {api, type Schema} from "./api"

export type ClusterVM = Schema["ClusterVM"] & {since: number} // when it was started, by the browser's clock
export type Cluster = Omit<Schema["Cluster"], "vms"> & {vms: ClusterVM[]}

// What the views that are shown need. Links, CPU features and the loads of other VMs are as of the last whole answer.
export const needs = {
	everything: 0, // how many views
	loads: [] as string[], // the keys of some VMs
}

export const keyOf = (vm: {node?: string; name: string}): string => `${vm.node ?? ""}/${vm.name}`

// maxLoads is how many characters name the VMs whose loads are wanted. It keeps the URL within the node's limit.
const maxLoads = 4000

let askedLast: string | undefined // the node that has answered last

// fetchCluster asks a node. last is an earlier result, of any node.
export async function fetchCluster(node: string, last: Cluster | null): Promise<Cluster> {
	// A node of release 0.4 refuses since, and its answers have no revision.
	const since = !needs.everything && askedLast === node && last?.revision
	const query = since ? {since, loads: needs.loads.join().slice(0, maxLoads)} : {}
	const answer = await api("GET /v1/cluster", {node, query}).catch(e => {
		askedLast = undefined // it may have gone back to an earlier release
		throw e
	})
	askedLast = node
	const vms = answer.vms.map(vm => ({...vm, since: Date.now() - 1000 * vm.uptime}))
	if (!answer.changes || !last) return {...answer, vms}

	const {gone = [], loads = {}} = answer.changes
	const replaced = new Set([...gone, ...vms.map(keyOf)])
	const kept = last.vms
		.filter(vm => !replaced.has(keyOf(vm)))
		.map(vm => {
			const load = loads[keyOf(vm)]
			return load ? {...vm, load} : vm
		})
	const order = (a: ClusterVM, b: ClusterVM) => compare(a.name, b.name) || compare(a.node ?? "", b.node ?? "")
	return {
		...answer,
		vms: vms.length ? [...kept, ...vms].sort(order) : kept,
		links: last.links,
		processor: last.processor,
		members: answer.members.map(m => ({...m, processor: last.members.find(o => o.name === m.name)?.processor})),
	}
}

const compare = (a: string, b: string): number => +(a > b) - +(a < b)
