// A key below node that holds for the whole cluster, or for a single node.
import {reportChange} from "../access/change"
import {api} from "../api"
import {changed, state} from "../state"
import {withoutLines} from "./settings"

export type NodeKey = "banner" | "migration-rate"

const fetchText = () => (state.cluster ? api("GET /v1/cluster/settings") : api("GET /v1/settings"))

// readNodeKey returns the value that is in effect on the node, which may be its own.
export async function readNodeKey(key: NodeKey): Promise<string> {
	const [yaml, {text}] = await Promise.all([import("./yaml"), api("GET /v1/settings")])
	return yaml.readNodeKey(text, key)
}

// storeNodeKey removes the key if the value is empty.
export async function storeNodeKey(key: NodeKey, value: string): Promise<void> {
	const [yaml, {text, version}] = await Promise.all([import("./yaml"), fetchText()])
	const request = {version, body: {text: yaml.changeNodeKey(text, key, value.trimEnd())}}
	if (state.cluster) await api("PUT /v1/cluster/settings", request).then(reportChange, withoutLines)
	else await api("PUT /v1/settings", request).catch(withoutLines)
	changed("settings")
	if (!value.trim() && (await readNodeKey(key)))
		throw new Error(`The cluster has none, but this node has node.${key} in its own settings. Remove it under Node.`)
}
