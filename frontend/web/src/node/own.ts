// What a node uses for itself, and what VMs have reserved of its CPUs.
import type {Schema} from "../api"
import {percent, size} from "../format"

const use = (cpu = 0, memory = 0) => memory > 0 && `${percent(cpu)} of one CPU, ${size(memory)}`

// ownFacts are rows for a list of facts. A node of release 0.4 has no figures for them.
export const ownFacts = ({own, "cpu-reserve": reserve}: Schema["Node"]): [string, string | false][] => [
	["Used by Ringo", use(own?.cpu, own?.memory)],
	["Used by driver VMs", use(own?.["driver-cpu"], own?.["driver-memory"])],
	["CPU reservations", !!reserve && `${reserve.reserved} % of one CPU, of ${reserve.total} % at most`],
]
