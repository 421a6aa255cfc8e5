// Networks, SANs and local pools are entries of the node's ringo.yaml, or of the settings that its
// cluster has for all nodes. These dialogs change both.
import {api, hasStatus, Refused, type Schema} from "../api"
import {changed, state} from "../state"
import {dialog, warn} from "../ui/dialog"
import {asName, type Form} from "../ui/form"
import {say} from "../ui/notes"
import {type Content, Hint} from "../ui/parts"
import {editText} from "../ui/text"
import {followTrial} from "./trial"
import type {Entry as Keys} from "./yaml"

// The scope of an entry is "cluster" if it is defined for all nodes.
export type Entry = Keys & {scope?: string}
type List = "networks" | "san" | "pools"

async function load(list: List) {
	const node = state.node?.name ?? ""
	// An older node has no settings of the cluster.
	const [yaml, local, shared] = await Promise.all([
		import("./yaml"),
		api("GET /v1/settings"),
		state.cluster && api("GET /v1/cluster/settings").catch(e => (hasStatus(e, 404) ? null : Promise.reject(e))),
	])
	const all = new Map<string, Entry>(yaml.read(local.text, list, node).map(e => [e.name, e]))
	for (const e of yaml.read(shared?.text ?? "", list, node))
		all.set(e.name, {...all.get(e.name), ...e, scope: "cluster"})
	return {yaml, local, shared, all, node}
}

export const entries = async (list: List): Promise<Entry[]> => [...(await load(list)).all.values()]

function reportShared({warnings}: Schema["SharedChanges"]): void {
	if (warnings?.length) say(new Error(`Warning: ${warnings.join("; ")}`))
}

function reportOwn({warning}: Schema["Settings"]): void {
	if (warning) say(new Error(`Warning: ${warning}`))
}

// withoutLines keeps the keys that an error names, and drops the lines of a text that the user has not seen.
export function withoutLines(e: unknown): never {
	if (!(e instanceof Refused)) throw e
	const found = [
		...e.found.matchAll(/(?:\.yaml:\d+: |line \d+: \w+: \S+: |(?:^|\n)(?=node\.))(\S+): (.*?)(?=\n|; \S+\.yaml:|$)/g),
	].map(([, field, message = ""]) => ({field, message}))
	throw new Refused(e.status, {
		found: e.message,
		problems: e.problems.length ? e.problems.map(p => ({...p, line: undefined})) : found,
	})
}

function stored(): void {
	changed("settings")
	void followTrial()
}

// store changes keys of an entry, or with null removes it. check looks at the entry as it is now.
async function store(
	list: List,
	name: string,
	keys: Record<string, string> | null,
	everywhere = false,
	check?: (now?: Entry) => void,
): Promise<void> {
	const {yaml, local, shared, all, node} = await load(list)
	check?.(all.get(name))
	await (shared && (everywhere || all.get(name)?.scope)
		? api("PUT /v1/cluster/settings", {
				body: {text: yaml.change(shared.text, list, name, keys, node)},
				version: shared.version,
			}).then(reportShared)
		: api("PUT /v1/settings", {body: {text: yaml.change(local.text, list, name, keys)}, version: local.version}).then(
				reportOwn,
			)
	).catch(withoutLines)
	stored()
}

// editEntry adds an entry, or changes old. blank has the keys of the form. It gives the name, if the user has saved.
export async function editEntry<V extends Record<string, string>>(
	list: List,
	what: string,
	old: Entry | undefined,
	blank: V,
	body: (f: Form<V>) => Content,
): Promise<string | undefined> {
	const node = state.node?.name,
		mayShare = !old && list !== "pools" && !!state.cluster
	const before: Record<string, string> = {...blank, name: "", scope: mayShare ? "cluster" : "", ...old}
	let saved: string | undefined
	let seen = old
	await dialog({
		title: old ? `Edit the ${what} ${old.name}` : `New ${what}`,
		yes: old ? "Save" : "Add",
		values: before,
		body: f => (
			<>
				{!old && f.text("name", "Name", asName)}
				{mayShare &&
					f.select("scope", "Nodes", [
						["cluster", "All of the cluster"],
						["", `Only ${node}`],
					])}
				{body(f as unknown as Form<V>)}
				{old && !old.scope && state.cluster && (
					<Hint>It is defined for {node} only, so the other nodes do not change.</Hint>
				)}
				{f.values.scope && (
					<Hint>
						It is defined for all nodes.{" "}
						{list === "san" ? "The initiator name counts" : old ? "Uplinks and addresses count" : "Addresses count"} for{" "}
						{node} only.
					</Hint>
				)}
			</>
		),
		async submit({name = "", scope, ...values}) {
			const keys = Object.fromEntries(Object.entries(values).filter(([key, value]) => value !== before[key]))
			await store(list, name, keys, !!scope, now => {
				if (!old !== !now)
					throw new Error(
						now ? `There is a ${what} ${name} already.` : `Somebody else has removed this ${what} meanwhile.`,
					)
				const conflicts = Object.keys(keys).filter(key => now?.[key] !== seen?.[key])
				seen = now
				if (conflicts.length)
					throw new Error(
						`Somebody else has changed ${conflicts.join(" and ")} meanwhile. Save again to replace that with your input.`,
					)
			})
			saved = name
		},
	})
	return saved
}

// attachPlainPool adds the plain pool that a disk holds to ringo.yaml. It leaves no entry if there is none to use.
export async function attachPlainPool(name: string, device: string): Promise<void> {
	await store("pools", name, {device}, false, now => {
		if (now) throw new Error(`There is a pool ${name} already.`)
	})
	const problem = (await api("GET /v1/pools")).find(p => p.name === name)?.problem
	if (!problem) return
	await store("pools", name, null)
	throw new Error(`${device} has no plain pool that can be used. The node says: ${problem}`)
}

export async function removeEntry(
	list: List,
	what: string,
	name: string,
	outcome: string,
	verb = "Delete",
): Promise<void> {
	const shared = (await load(list)).all.get(name)?.scope
	await warn(`${verb} the ${what} ${name}${shared ? " from all nodes" : ""}?`, outcome, verb, () =>
		store(list, name, null),
	)
}

async function confirmDeletions(changes: Schema["SettingsChange"][]): Promise<void> {
	const deleted = [...new Set(changes.filter(c => c.action === "delete").map(c => `${c.key} ${c.name ?? ""}`))]
	if (
		deleted.length &&
		!(await warn(
			"Delete these?",
			<ul>
				{deleted.map(d => (
					<li>{d}</li>
				))}
			</ul>,
			"Delete",
			() => {},
		))
	)
		throw new Error("Nothing was changed.")
}

export const editSharedSettings = () =>
	editText(
		"Networks, SANs and pools of all nodes",
		() => api("GET /v1/cluster/settings"),
		async (text, version) => {
			await confirmDeletions(
				(await api("PUT /v1/cluster/settings", {body: {text}, version, query: {"dry-run": true}})).changes,
			)
			reportShared(await api("PUT /v1/cluster/settings", {body: {text}, version}))
			stored()
		},
	)

// editSettings edits all of ringo.yaml, and asks before that deletes something.
export const editSettings = () =>
	editText(
		`ringo.yaml of ${state.node?.name}`,
		() => api("GET /v1/settings"),
		async (text, version) => {
			await confirmDeletions(await api("POST /v1/settings/check", {body: {text}, version}))
			reportOwn(await api("PUT /v1/settings", {body: {text}, version}))
			stored()
		},
	)
