// What the nodes that answer have for VMs together.
import type {Schema} from "../api"
import {nodes, state} from "../state"

export interface Capacity {
	cpus: number
	cpu: number // the percentage of them that is in use
	memory: number
	free: number
}

type Part = Pick<Schema["Member"], "cpus" | "load" | "memory">

function parts(): Part[] {
	const {cluster, node, loads} = state
	if (cluster) return nodes().filter(m => !m.problem)
	return node ? [{cpus: node.machine["guest-cpus"], load: loads?.node ?? node.load, memory: node.memory}] : []
}

export function capacity(): Capacity {
	const all = parts()
	const sum = (of: (p: Part) => number) => all.reduce((n, p) => n + of(p), 0)
	const cpus = sum(p => p.cpus)
	return {
		cpus,
		cpu: sum(p => p.load.cpu) / Math.max(1, cpus),
		memory: sum(p => p.memory.total),
		free: sum(p => p.memory.free),
	}
}
