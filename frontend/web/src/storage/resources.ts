// What the devices of a VM can be made of.
import {api, hasStatus, type Schema} from "../api"
import {join, size} from "../format"

export interface Resources {
	pools: string[] // the usable ones
	free: Record<string, number> // bytes, by pool
	volumes: Schema["Volume"][] // without snapshots and swap
	disks: string[] // the node's unused ones
	files: string[] // of the bundle
	networks: string[]
}

const names = (all: {name: string}[]): string[] => all.map(x => x.name)
const unused = (d: Schema["Disk"]): boolean => !d.user && !d.paths

// diskChoices labels each disk with its name, size, model and serial number.
export const diskChoices = (disks: Schema["Disk"][]) =>
	disks.map(d => [d.name, join(d.name, size(d.size), d.model, d.serial)] as const)

export const poolDiskChoices = async () => diskChoices((await api("GET /v1/disks")).filter(unused))

export async function resources(node?: string): Promise<Resources> {
	const [pools, volumes, disks, files, networks] = await Promise.all([
		api("GET /v1/pools", {node}),
		api("GET /v1/volumes", {node}),
		api("GET /v1/disks", {node}),
		api("GET /v1/files", {node}),
		api("GET /v1/networks", {node}),
	])
	return {
		pools: names(pools.filter(p => !p.problem)),
		volumes: volumes.filter(v => !v.snapshot && !v.swap),
		free: Object.fromEntries(pools.map(p => [p.name, p.free])),
		disks: names(disks.filter(unused)),
		files: names(files),
		networks: names(networks),
	}
}

// isos lists the volumes for a CD drive. An older node of the cluster cannot tell them from others.
export const isos = (node?: string): Promise<Schema["Volume"][]> =>
	api("GET /v1/volumes", {node, query: {content: "iso", probe: true}}).catch(async e =>
		hasStatus(e, 422) ? (await resources(node)).volumes : Promise.reject(e),
	)
