// The dialogs of local pools.
import {api, type Schema} from "../api"
import {dialog} from "../ui/dialog"
import {asName} from "../ui/form"
import {Hint} from "../ui/parts"
import {createPool, encryptionFields, encryptionValues} from "./encryption"
import {eraseLabel} from "./pools"
import {poolDiskChoices} from "./resources"
import {copiesField} from "./volumes"

const noDisks = <Hint>All disks of this node are in use.</Hint>

export async function createLocalPool(): Promise<void> {
	const disks = await poolDiskChoices()
	const chosen: Record<`disk ${string}`, boolean> = Object.fromEntries(disks.map(([name]) => [`disk ${name}`, false]))
	const values: {name: string; copies: string; erase: boolean} & typeof encryptionValues & typeof chosen = {
		name: "",
		copies: "",
		erase: false,
		...encryptionValues,
		...chosen,
	}
	await dialog({
		title: "New local pool",
		yes: "Create",
		values,
		body: f => (
			<>
				{f.text("name", "Name", asName)}
				{disks.map(([name, label]) => f.check(`disk ${name}`, label))}
				{!disks.length && noDisks}
				{copiesField(f, "1 with one disk, else 2")}
				{f.check("erase", eraseLabel)}
				{encryptionFields(f, false)}
			</>
		),
		submit(v) {
			const luns = disks.map(([name]) => name).filter(name => v[`disk ${name}`])
			if (!luns.length) throw new Error("Choose at least one disk.")
			return createPool({name: v.name, luns, copies: +v.copies || undefined, erase: v.erase}, v)
		},
	})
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
