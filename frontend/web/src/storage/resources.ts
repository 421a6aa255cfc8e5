// What the devices of a VM can be made of.
import {api, type Schema} from "../api"

export interface Resources {
	pools: string[] // the usable ones
	volumes: Schema["Volume"][] // without snapshots and swap
	disks: string[] // the node's unused ones
	files: string[] // of the bundle
	networks: string[]
}

const names = (all: {name: string}[]): string[] => all.map(x => x.name)

export async function resources(): Promise<Resources> {
	const [pools, volumes, disks, files, networks] = await Promise.all([api("GET /v1/pools"), api("GET /v1/volumes"), api("GET /v1/disks"), api("GET /v1/files"), api("GET /v1/networks")])
	return {
		pools: names(pools.filter(p => !p.problem)), volumes: volumes.filter(v => !v.snapshot && !v.swap),
		disks: names(disks.filter(d => !d.user)), files: names(files), networks: names(networks),
	}
}
