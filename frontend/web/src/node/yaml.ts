// Reads and changes the node's servers, and the lists in ringo.yaml or in a
// cluster's settings. The text outside the changed section is kept byte for
// byte.
import {Document, isMap, isNode, isScalar, isSeq, parseDocument, YAMLMap, YAMLSeq} from "yaml"
import {words} from "../format"

// Entry is an item of a list, with each value as a form shows it.
export type Entry = {name: string} & Record<string, string | undefined>

const listKeys = [
	"uplinks",
	"addresses",
	"gateway",
	"routes",
	"dns",
	"roles",
	"allowed-sources",
	"forwards",
	"portals",
	"wwpns",
]
const schema = "failsafe" // all scalars are strings
const style = {lineWidth: 0, flowCollectionPadding: false}

type Item = Record<string, unknown> & {nodes?: Record<string, object>}

// read gives the entries as they are on a node.
export function read(text: string, list: string, node: string): Entry[] {
	const items: Item[] = parseDocument(text, {schema}).toJS()?.[list] || []
	return items.map(
		({nodes, ...item}) =>
			Object.fromEntries(
				Object.entries({...item, ...nodes?.[node]}).map(([key, value]) => [key, [value].flat().join(", ")]),
			) as Entry,
	)
}

// In a cluster's settings these keys are set for one node. A new entry has its uplinks on all nodes.
const addressKeys = ["addresses", "gateway", "routes", "dns", "initiator", "device"]
const uplinkKeys = ["uplinks", "bond", "lacp-rate", "bond-hash"]

// change sets keys of the entry with a name, which it adds if need be. An empty value removes its key,
// and null the entry. node is given for a cluster's settings.
export function change(
	text: string,
	list: string,
	name: string,
	keys: Record<string, string> | null,
	node?: string,
): string {
	const doc = parseDocument(text, {schema})
	const pair = pairOf(doc, list)
	const items = isSeq(pair?.value) && pair.value.items.length ? (pair.value as YAMLSeq) : new YAMLSeq()
	let at = items.items.findIndex(item => isMap(item) && item.get("name") === name)
	if (keys) {
		const own = !node ? [] : at < 0 ? addressKeys : [...addressKeys, ...uplinkKeys]
		const existed = at >= 0
		if (!existed) at = items.items.push(doc.createNode({name})) - 1
		const entry = items.items[at] as YAMLMap
		for (const [key, value] of Object.entries(keys)) {
			if (keys.on && uplinkKeys.includes(key)) continue
			const forwards = !!node && key === "forwards" // forwards apply to all nodes, unless this node has its own
			const path = own.includes(key) || (forwards && entry.hasIn(["nodes", node, key])) ? ["nodes", node, key] : [key],
				isList = listKeys.includes(key) || (!value && uplinkKeys.includes(key))
			// A node keeps what the cluster does not give, so its empty list is written out.
			if (value || forwards || (isList && own.includes(key)))
				entry.setIn(
					path,
					isList ? doc.createNode(key === "routes" ? routes(value) : words(value), {flow: true}) : value,
				)
			else if (entry.hasIn(path)) entry.deleteIn(path)
		}
		if (keys.on && existed) dropUplinks(entry, !!node)
	} else if (at >= 0) items.items.splice(at, 1)
	return replaceSection(text, doc, list, items)
}

// routes splits a list at commas only, because a route contains spaces.
const routes = (text: string): string[] =>
	text
		.split(",")
		.map(route => route.trim())
		.filter(Boolean)

// dropUplinks removes the uplinks of a network that is put on another network.
// It does so for all nodes, because `on` applies to all of them.
function dropUplinks(entry: YAMLMap, shared: boolean): void {
	const nodes = entry.get("nodes")
	for (const key of uplinkKeys) {
		for (const {value} of isMap(nodes) ? nodes.items : []) if (isMap(value)) value.delete(key)
		if (shared)
			entry.set(key, new YAMLSeq()) // otherwise the nodes would keep their own values
		else entry.delete(key)
	}
}

const topOf = (doc: Document.Parsed) => (isMap(doc.contents) ? doc.contents : undefined)
const pairOf = (doc: Document.Parsed, key: string) =>
	topOf(doc)?.items.find(p => isScalar(p.key) && p.key.value === key)

// replaceSection returns text with a new value for a top-level key. doc must be
// parsed from text.
function replaceSection(text: string, doc: Document.Parsed, key: string, items: YAMLSeq | YAMLMap): string {
	const top = topOf(doc),
		pair = pairOf(doc, key)
	if (top?.flow && top.items.length) {
		doc.set(key, items)
		return doc.toString(style)
	}
	const section = items.items.length ? new Document({[key]: items}, {schema}).toString(style) : ""
	if (!pair) return top?.items.length ? `${text.trimEnd()}\n${section}` : section
	return text.slice(0, pair.key.range[0]) + section + text.slice((isNode(pair.value) ? pair.value : pair.key).range[2])
}

const upsKeys = ["server", "name", "below", "scope"] as const

// Services are node.ntp, node.syslog and keys of node.ups, as a form shows them.
export type Services = Record<"ntp" | "syslog" | (typeof upsKeys)[number], string>

export function readServices(text: string): Services {
	const {ntp = [], syslog = "", ups} = parseDocument(text, {schema}).toJS()?.node || {}
	const {server = "", name = "", below = "", scope = ""} = ups || {}
	return {ntp: [ntp].flat().join(", "), syslog, server, name, below, scope: scope === "cluster" ? "" : scope}
}

// changeServices sets the given services. An empty value removes its key, and
// an empty UPS server removes the whole UPS.
export function changeServices(text: string, values: Partial<Services>): string {
	const doc = parseDocument(text, {schema}),
		old = pairOf(doc, "node")?.value
	const node = isMap(old) ? (old as YAMLMap) : new YAMLMap()
	if (!isMap(node.get("ups"))) node.delete("ups")
	for (const [key, value] of Object.entries(values)) {
		const path = upsKeys.some(k => k === key) ? ["ups", key] : [key]
		if (value.trim()) {
			if (path.length > 1 && !node.has("ups")) node.set("ups", new YAMLMap())
			node.setIn(path, key === "ntp" ? doc.createNode(words(value), {flow: true}) : value.trim())
		} else if (node.hasIn(path)) node.deleteIn(path)
	}
	if (values.server?.trim() === "") node.delete("ups")
	return replaceSection(text, doc, "node", node)
}

export function changeConsoleLogin(text: string, login: boolean): string {
	const doc = parseDocument(text, {schema})
	const old = pairOf(doc, "node")?.value
	const node = isMap(old) ? (old as YAMLMap) : new YAMLMap()
	if (!isMap(node.get("console"))) node.set("console", new YAMLMap())
	node.setIn(["console", "login"], String(login))
	return replaceSection(text, doc, "node", node)
}

export const readNodeKey = (text: string, key: string): string =>
	parseDocument(text, {schema}).toJS()?.node?.[key] ?? ""

// changeNodeKey sets a key below node. An empty value removes it.
export function changeNodeKey(text: string, key: string, value: string): string {
	const doc = parseDocument(text, {schema})
	const old = pairOf(doc, "node")?.value
	const node = isMap(old) ? (old as YAMLMap) : new YAMLMap()
	// The node's parser would read a plain null or ~ as no text.
	if (value) node.set(key, Object.assign(doc.createNode(value), /^(null|~)$/i.test(value) && {type: "QUOTE_DOUBLE"}))
	else node.delete(key)
	return replaceSection(text, doc, "node", node)
}
