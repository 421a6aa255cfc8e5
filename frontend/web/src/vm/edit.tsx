// Dialogs that change keys of a VM's definition. Only what the user has changed is sent, so the rest
// of the text stays, and two users conflict only if they change the same key.

import {any, api, hasStatus, type Schema} from "../api"
import {exactSize, lines, words} from "../format"
import {changed, latest} from "../state"
import {dialog} from "../ui/dialog"
import type {Form} from "../ui/form"
import {say} from "../ui/notes"
import type {Content} from "../ui/parts"
import {defaults, steps} from "./schema"
import {hasScreen} from "./screen"

type Edit = Schema["Edit"]
type Definition = Schema["Definition"]

// Values are by key. A number is a size; "", 0 and false stand for a key that is left out.
export type Values = Record<string, string | number | boolean>

const lists: Record<string, (text: string) => string[]> = {
	tags: words,
	"boot-order": words,
	"cpuid.hide": words,
	addresses: words,
	firewall: words,
	"extra-macs": words,
	address: words,
	gateway: words,
	dns: words,
	search: words,
	"nic-addresses": words,
	"ssh-keys": lines,
}
const trueByDefault = Object.entries(defaults).flatMap(([key, value]) => (value === "true" ? [key] : []))

export const set = (key: string, value: string): Edit => ({op: "set", key, value})

// unset removes a key, also one that the text does not have.
export const unset = (key: string): Edit[] => [set(key, ""), {op: "remove", key}]

function written(key: string, value: Values[string]): string | string[] {
	return typeof value === "number" ? exactSize(value) : (lists[key]?.(String(value)) ?? String(value))
}

function editsOf(prefix: string, key: string, value: Values[string]): Edit[] {
	const text = written(key, value)
	if ((!value && !trueByDefault.includes(key)) || !text.length) return unset(prefix + key)
	return [Array.isArray(text) ? {...set(prefix + key, JSON.stringify(text)), yaml: true} : set(prefix + key, text)]
}

// append adds an entry to disks, cdroms, nics or pci.
export function append(key: string, entry: Values): Edit {
	const value = JSON.stringify(
		Object.fromEntries(
			Object.entries(entry)
				.filter(([, v]) => v)
				.map(([k, v]) => [k, written(k, v)]),
		),
	)
	return {op: "add", key, value: value.replace(/:"(\d+|true)"/g, ":$1"), yaml: true}
}

// upgrade gives a VM the machine version that has firmware and emulated devices.
export const upgrade = (d: Definition): Edit[] => (hasScreen(d.machine) ? [] : [set("machine", "ringo-3")])

function valueAt(d: Definition, path: string): unknown {
	return path
		.split(/[.[\]]+/)
		.filter(Boolean)
		.reduce<unknown>((x, key) => (x as Record<string, unknown> | undefined)?.[key], d)
}

// patcher returns a function that applies a patch, unless somebody else has changed one of some keys
// since the VM was shown. An entry of a list is named by its position, so it must be the same as a whole.
export function patcher(vm: Schema["VM"]): (body: Schema["VMPatch"], keys: string[]) => Promise<void> {
	const {name} = vm
	let seen = latest(vm)
	return async (body, keys) => {
		const now = await api("GET /v1/vms/{name}", {name})
		const guarded = new Set(keys.map(k => k.replace(/\].*/, "]")))
		const conflicts = [...guarded].filter(
			k => JSON.stringify(valueAt(seen, k)) !== JSON.stringify(valueAt(latest(now), k)),
		)
		if (conflicts.some(k => k.includes("[")))
			throw new Error("Somebody else has changed or removed this device meanwhile. Cancel, and look at how it is now.")
		if (conflicts.length) {
			seen = latest(now)
			const told = conflicts
				.map(k => [k, valueAt(seen, k)] as const)
				.map(
					([k, v]) =>
						`${k} to ${typeof v === "number" && k in steps ? exactSize(v) : (JSON.stringify(v) ?? "its default")}`,
				)
			throw new Error(
				`Somebody else has changed ${told.join(" and ")} meanwhile. Save again to replace that with your input.`,
			)
		}
		const result = await api("PATCH /v1/vms/{name}", {name, body, version: keys.length ? now.version : any}).catch(
			e => {
				throw hasStatus(e, 412) ? new Error(`${name} was changed at this very moment. Try again.`) : e
			},
		)
		changed("edited")
		say(result.pending ? "Saved. Some changes are pending." : "Saved.")
		for (const caution of result.cautions ?? []) say(new Error(`Warning: ${caution.message}`))
	}
}

interface Editor<V> {
	title: string
	prefix?: string // of the keys, such as "disks[0]."
	values: V
	body(form: Form<V>): Content
	// stored gives the keys for what the form has, if they are not the same.
	stored?(values: V): Values
	// password gives a new password for cloud-init in plain text, which the node hashes.
	password?(values: V): string
}

export function editKeys<V extends Values>(
	vm: Schema["VM"],
	{prefix = "", stored = v => v, password: passwordOf, ...e}: Editor<V>,
): Promise<boolean> {
	const patch = patcher(vm),
		before = stored(e.values)
	return dialog({
		...e,
		yes: "Save",
		submit(values) {
			const edits = Object.entries(stored(values))
				.filter(([key, value]) => value !== before[key])
				.flatMap(([key, value]) => editsOf(prefix, key, value))
			const password = passwordOf?.(values) || undefined
			return (
				(edits.length || password) &&
				patch(
					{edits, password},
					edits.map(e => e.key),
				)
			)
		},
	})
}
