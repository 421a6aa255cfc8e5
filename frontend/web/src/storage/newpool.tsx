// The dialogs that make a pool, and that give a local pool another disk.
import {api, type Schema} from "../api"
import {words} from "../format"
import {here} from "../route"
import {isCluster, state} from "../state"
import {dialog} from "../ui/dialog"
import {asName} from "../ui/form"
import {Hint} from "../ui/parts"
import {createPool, encryptionFields, encryptionValues} from "./encryption"
import {FreeLUNs} from "./luns"
import {eraseLabel, lunHelp, shareSize} from "./pools"
import {poolDiskChoices} from "./resources"
import {copiesField} from "./volumes"

const noDisks = <Hint>All disks of this node are in use.</Hint>

const places = () =>
	[
		["cluster", "LUNs, shares or disks of the cluster, for all nodes"],
		["node", `Disks of ${state.node?.name}, for its own VMs`],
	] as const

// newPool makes a local pool or a cluster pool, by what it is made of.
export async function newPool(): Promise<void> {
	const disks = await poolDiskChoices()
	const chosen: Record<`disk ${string}`, boolean> = Object.fromEntries(disks.map(([name]) => [`disk ${name}`, false]))
	const fields = {name: "", place: state.cluster ? "cluster" : "node", luns: "", size: 0, copies: "", erase: false}
	const values: typeof fields & typeof encryptionValues & typeof chosen = {...fields, ...encryptionValues, ...chosen}
	let made = ""
	const done = await dialog({
		title: "New pool",
		yes: "Create",
		values,
		body(f) {
			const shared = f.values.place === "cluster"
			return (
				<>
					{f.text("name", "Name", asName)}
					{state.cluster &&
						f.select("place", "Made of", places(), {onChange: () => f.set({kind: encryptionValues.kind})})}
					{shared ? (
						<>
							<FreeLUNs>{choices => f.several("luns", "Unused", choices)}</FreeLUNs>
							{f.text("luns", "LUNs", {
								required: true,
								placeholder: "array/1 node2:sdb",
								help: `Tick them above, or name them. Each is ${lunHelp}`,
							})}
							{f.size("size", "Size on a share", 1 << 20, shareSize)}
						</>
					) : (
						<>
							{disks.map(([name, label]) => f.check(`disk ${name}`, label))}
							{!disks.length && noDisks}
						</>
					)}
					{copiesField(f, shared ? "1 with one SAN, else 2" : "1 with one disk, else 2")}
					{f.check("erase", eraseLabel)}
					{encryptionFields(f, shared)}
				</>
			)
		},
		submit(v) {
			made = v.name
			const pool = {name: v.name, copies: +v.copies || undefined, erase: v.erase}
			if (v.place === "cluster") return createPool({...pool, luns: words(v.luns), size: v.size || undefined}, v)
			const luns = disks.map(([name]) => name).filter(name => v[`disk ${name}`])
			if (!luns.length) throw new Error("Choose at least one disk.")
			return createPool({...pool, luns}, v)
		},
	})
	if (done && isCluster()) location.hash = here("storage", "pools", made)
}

export async function addDisk({name, copies}: Schema["Pool"]): Promise<void> {
	const disks = await poolDiskChoices()
	await dialog({
		title: `Add a disk to ${name}`,
		yes: "Add",
		values: {lun: "", copies: "", erase: false},
		body: f => (
			<>
				{f.select("lun", "Disk", disks, {required: true})}
				{!disks.length && noDisks}
				{copiesField(f, `${copies}, as now`)}
				{f.check("erase", eraseLabel)}
			</>
		),
		submit: v => api("POST /v1/pools/{name}/add", {name, body: {...v, copies: +v.copies || undefined}}),
	})
}
