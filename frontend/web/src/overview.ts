// The cluster with all its VMs. A poll fetches only what has changed, unless a view needs more.
import {api, type Schema, serving} from "./api"

export type ClusterVM = Schema["ClusterVM"] & {since: number} // when it was started, by the browser's clock
export type Cluster = Omit<Schema["Cluster"], "vms"> & {vms: ClusterVM[]}

// A field of a load by which a list can be sorted.
export type Measure = "cpu" | "read" | "written" | "received" | "sent"

// What the views that are shown need. What none needs is as of the last answer that had it.
export const needs = {
	measures: {names: [] as Measure[], due: 0}, // of all VMs; they are fetched again when performance.now() is due
	links: 0, // how many views
	loads: [] as string[], // the keys of some VMs of other nodes
	ownLoads: {names: [] as string[], pause: 0, due: 0}, // of some VMs of the shown node; pause is in ms, and due its end
}

// pollInterval is the ms between the polls of the cluster.
export const pollInterval = 5000

export const keyOf = (vm: {node?: string; name: string}): string => `${vm.node ?? ""}/${vm.name}`

// maxLoads is how many characters name the VMs whose loads are wanted. It keeps the URL within the node's limit.
const maxLoads = 4000

let hasAnswered = false // the last request has succeeded

// fetchCluster asks the node that serves the page, whichever is shown. last is an earlier result.
export async function fetchCluster(last: Cluster | null): Promise<Cluster> {
	// A node of release 0.4 refuses since, and its answers have no revision.
	const since = hasAnswered && last?.revision
	const links = needs.links > 0 || undefined
	const query = since ? {since, loads: needs.loads.join().slice(0, maxLoads), measures: dueMeasures(), links} : {}
	const answer = await api("GET /v1/cluster", {node: serving, query}).catch(e => {
		hasAnswered = false // it may have gone back to an earlier release
		throw e
	})
	hasAnswered = true
	const vms = answer.vms.map(vm => ({...vm, since: Date.now() - 1000 * vm.uptime}))
	if (!answer.changes || !last) return {...answer, vms}

	const {changes} = answer
	const replaced = new Set([...(changes.gone ?? []), ...vms.map(keyOf)])
	const kept = last.vms.filter(vm => !replaced.has(keyOf(vm))).map(vm => withNewLoad(vm, changes))
	const order = (a: ClusterVM, b: ClusterVM) => compare(a.name, b.name) || compare(a.node ?? "", b.node ?? "")
	return {
		...answer,
		vms: vms.length ? [...kept, ...vms].sort(order) : kept,
		links: links ? answer.links : last.links,
		processor: last.processor,
		members: answer.members.map(m => ({...m, processor: last.members.find(o => o.name === m.name)?.processor})),
	}
}

// dueMeasures returns the measures that a poll should ask for. The extra polls of a scrolling list ask for none.
function dueMeasures(): Measure[] | undefined {
	const wanted = needs.measures
	if (!wanted.names.length || performance.now() < wanted.due) return undefined
	wanted.due = performance.now() + 0.8 * pollInterval // a timer may fire early
	return wanted.names
}

// withNewLoad updates the load of a VM that has not changed otherwise. The measures by which a list is sorted change
// for all VMs at once. Else the rows in sight would leave it, and their successors would cause another poll.
function withNewLoad(vm: ClusterVM, {loads, measures}: Schema["ClusterChanges"]): ClusterVM {
	const key = keyOf(vm)
	if (!loads?.[key] && !measures) return vm
	const load = {...(loads?.[key] ?? vm.load)}
	for (const name of needs.measures.names) load[name] = measures?.[name] ? (measures[name][key] ?? 0) : vm.load[name]
	return {...vm, load}
}

// fetchOwnLoads completes a load event that has no VMs, as far as the views need it.
export async function fetchOwnLoads(event: Schema["Loads"]): Promise<Schema["Loads"]> {
	const own = needs.ownLoads
	const isAll = needs.measures.names.length > 0 || own.names.join().length > maxLoads
	if ((!isAll && !own.names.length) || performance.now() < own.due) return event
	own.due = performance.now() + own.pause
	return api("GET /v1/loads", {query: isAll ? {} : {vms: own.names}}).catch(() => event) // the next one comes soon
}

const compare = (a: string, b: string): number => +(a > b) - +(a < b)
