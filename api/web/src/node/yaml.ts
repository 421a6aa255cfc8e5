// Reads and changes the lists of ringo.yaml. The text outside of the changed list stays byte for byte.
import {Document, isMap, isNode, isScalar, isSeq, parseDocument, type YAMLMap, YAMLSeq} from "yaml"
import {words} from "../format"

// Entry is an item of a list, with each value as a form shows it.
export type Entry = {name: string} & Record<string, string | undefined>

const listKeys = ["uplinks", "addresses", "gateway", "dns", "roles", "portals"]
const schema = "failsafe" // all scalars are strings
const style = {lineWidth: 0, flowCollectionPadding: false}

export function read(text: string, list: string): Entry[] {
	const items: Record<string, unknown>[] = parseDocument(text, {schema}).toJS()?.[list] || []
	return items.map(item => Object.fromEntries(Object.entries(item).map(([key, value]) => [key, [value].flat().join(", ")])) as Entry)
}

// change sets keys of the entry with a name, which it adds if need be. An empty value removes its key,
// and null the entry.
export function change(text: string, list: string, name: string, keys: Record<string, string> | null): string {
	const doc = parseDocument(text, {schema})
	const top = isMap(doc.contents) ? doc.contents : undefined
	const pair = top?.items.find(p => isScalar(p.key) && p.key.value === list)
	const items = isSeq(pair?.value) && pair.value.items.length ? pair.value as YAMLSeq : new YAMLSeq()
	let at = items.items.findIndex(item => isMap(item) && item.get("name") === name)
	if (keys) {
		if (at < 0) at = items.items.push(doc.createNode({name})) - 1
		const entry = items.items[at] as YAMLMap
		for (const [key, value] of Object.entries(keys)) {
			if (!value) entry.delete(key)
			else entry.set(key, listKeys.includes(key) ? doc.createNode(words(value), {flow: true}) : value)
		}
	} else if (at >= 0) items.items.splice(at, 1)
	if (top?.flow) {
		doc.set(list, items)
		return doc.toString(style)
	}
	const section = items.items.length ? new Document({[list]: items}, {schema}).toString(style) : ""
	if (!pair) return `${text.trimEnd()}\n${section}`
	return text.slice(0, pair.key.range[0]) + section + text.slice((isNode(pair.value) ? pair.value : pair.key).range[2])
}
