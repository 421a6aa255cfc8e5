// The names that the cluster knows, for the fields that take them.
import {api} from "./api"
import {latest, state} from "./state"
import type {Offer} from "./ui/suggestions"
import {allVMs, byName} from "./vm/inventory"

const sorted = (all: (string | undefined)[]): string[] => all.filter((s): s is string => !!s).sort(byName)

export const tags: Offer = {several: true, load: () => sorted(allVMs().flatMap(vm => vm.tags ?? []))}

export const sites: Offer = {load: () => sorted(state.cluster?.members.map(m => m.site) ?? [])}

export const groups = (kind: "together" | "apart"): Offer => ({
	load: () => sorted(state.cluster?.vms.map(vm => vm.protection?.[kind]) ?? []),
})

export const memoryGroups: Offer = {load: () => sorted([...state.vms.values()].map(vm => latest(vm)["memory-group"]))}

export const pools: Offer = {load: async () => sorted((await api("GET /v1/pools")).map(p => p.name))}

export const networks: Offer = {
	load: async () => sorted((await api("GET /v1/networks", {query: {brief: true}})).map(n => n.name)),
}

export const receivers: Offer = {
	several: true,
	load: async () => sorted((await api("GET /v1/alerts/receivers")).map(r => r.name)),
}

export const freeLUNs: Offer = {
	load: async () => sorted((await api("GET /v1/disks")).filter(d => d.paths && !d.user).map(d => d.name)),
}

// volumesOfVMs has each as VM:VOLUME.
export const volumesOfVMs: Offer = {
	several: true,
	async load() {
		const all = await api("GET /v1/volumes", {query: {cluster: true}})
		return sorted(all.flatMap(v => (v.snapshot ? [] : (v["used-by"] ?? []).map(vm => `${vm}:${v.name}`))))
	},
}
