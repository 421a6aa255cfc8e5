// Lists that cover all members of the cluster.
import {nodes} from "../state"
import {type Loaded, useLoad} from "../ui/hooks"
import {Wrong} from "../ui/parts"

export interface Gathered<T> {
	all: T[]
	missing: string[] // the members that did not answer
}

type Ask<T> = (options: {onMissing: (nodes: string[]) => void}) => Promise<T[]>

// Each request asks all members, so lists are polled slowly.
export const slowly = 20_000 // ms

// useGathered loads a list of the whole cluster, and again when changes differs, when a member comes or goes, and every so
// many ms.
export function useGathered<T>(ask: Ask<T>, changes?: unknown, every = 0): Loaded<Gathered<T>> {
	const load = async () => {
		let missing: string[] = []
		const all = await ask({onMissing: nodes => (missing = nodes)})
		return {all, missing}
	}
	const members = nodes().map(m => `${m.name} ${!m.problem}`)
	return useLoad(load, [changes, members.join()], every)
}

export const Missing = ({what, nodes = []}: {what: string; nodes?: string[]}) => (
	<Wrong>{nodes.length > 0 && `The ${what} of ${nodes.join(", ")} are unknown: no answer.`}</Wrong>
)
