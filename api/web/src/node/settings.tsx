// Networks, SANs and local pools are entries of the node's ringo.yaml, which these dialogs change.
import {api, Refused} from "../api"
import {changed, state} from "../state"
import {dialog, warn} from "../ui/dialog"
import {asName, type Form} from "../ui/form"
import type {Content} from "../ui/parts"
import {editText} from "../ui/text"
import type {Entry} from "./yaml"

export type {Entry}
type List = "networks" | "san" | "pools"

const load = () => Promise.all([import("./yaml"), api("GET /v1/settings")])

export async function entries(list: List): Promise<Entry[]> {
	const [yaml, {text}] = await load()
	return yaml.read(text, list)
}

// store changes keys of an entry, or with null removes it. check looks at the entry as it is now.
async function store(list: List, name: string, keys: Record<string, string> | null, check?: (now?: Entry) => void): Promise<void> {
	const [yaml, {text, version}] = await load()
	check?.(yaml.read(text, list).find(e => e.name === name))
	await api("PUT /v1/settings", {body: {text: yaml.change(text, list, name, keys)}, version}).catch(e => {
		// The node names lines of a text that the user has not seen.
		const problems = e instanceof Refused ? [...e.message.matchAll(/ringo\.yaml:\d+: (\S+): (.*?)(?=\n|\. fix the lines|; ringo\.yaml:|$)/g)].map(([, field, message = ""]) => ({field, message})) : []
		throw problems.length ? new Refused(e.status, {found: e.message, problems}) : e
	})
	changed("settings")
}

// editEntry adds an entry, or changes old. blank has the keys of the form. It gives the name, if the user has saved.
export async function editEntry<V extends {name: string} & Record<string, string>>(list: List, what: string, old: Entry | undefined, blank: V, body: (f: Form<V>) => Content): Promise<string | undefined> {
	let name: string | undefined
	let seen = old
	const before = {...blank, ...old}
	await dialog<V>({
		title: old ? `Edit the ${what} ${old.name}` : `New ${what}`, yes: old ? "Save" : "Add", values: before,
		body: f => <>{!old && (f as unknown as Form<{name: string}>).text("name", "Name", asName)}{body(f)}</>,
		async submit(values) {
			const keys = Object.fromEntries(Object.entries(values).filter(([key, value]) => value !== before[key]))
			await store(list, values.name, keys, now => {
				if (!old !== !now) throw new Error(now ? `There is a ${what} ${now.name} already.` : `Somebody else has removed this ${what} meanwhile.`)
				const conflicts = Object.keys(keys).filter(key => now?.[key] !== seen?.[key])
				seen = now
				if (conflicts.length) throw new Error(`Somebody else has changed ${conflicts.join(" and ")} meanwhile. Save again to replace that with your input.`)
			})
			name = values.name
		},
	})
	return name
}

export const removeEntry = (list: List, what: string, name: string, outcome: string) => warn(`Remove the ${what} ${name}?`, outcome, "Remove", () => store(list, name, null))

// editSettings edits all of ringo.yaml, and asks before that deletes something.
export const editSettings = () => editText(`ringo.yaml of ${state.node?.name}`, () => api("GET /v1/settings"), async (text, version) => {
	const deleted = (await api("POST /v1/settings/check", {body: {text}, version})).filter(c => c.action === "delete")
	if (deleted.length && !await warn("Delete these?", <ul>{deleted.map(c => <li>{c.key} {c.name}</li>)}</ul>, "Delete", () => {})) throw new Error("Nothing was changed.")
	await api("PUT /v1/settings", {body: {text}, version})
	changed("settings")
})
