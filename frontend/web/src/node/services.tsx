// The servers that a node uses: time servers, syslog server and UPS.
import {api} from "../api"
import {changed, state} from "../state"
import {dialog} from "../ui/dialog"
import {useEvents, useLoad} from "../ui/hooks"
import {Admin, Await, Facts, Section} from "../ui/parts"
import {withoutLines} from "./settings"
import type {Services as Values} from "./yaml"

const load = async (): Promise<Values> => (await import("./yaml")).readServices((await api("GET /v1/settings")).text)

async function store(values: Partial<Values>, node?: string): Promise<void> {
	const [yaml, {text, version}] = await Promise.all([import("./yaml"), api("GET /v1/settings", {node})])
	await api("PUT /v1/settings", {node, version, body: {text: yaml.changeServices(text, values)}}).catch(withoutLines)
}

// storeOnOthers goes on after a failure, and names the nodes that are unchanged.
async function storeOnOthers(values: Partial<Values>): Promise<void> {
	const others = state.cluster?.members.filter(m => !m.witness && m.name !== state.node?.name) ?? [], failed: string[] = []
	await Promise.all(others.map(m => store(values, m.name).catch((e: Error) => failed.push(`Node ${m.name} is unchanged: ${e.message}`))))
	if (failed.length) throw new Error(failed.join("\n"))
}

const edit = (old: Values) => dialog({
	title: "Time, syslog and UPS", yes: "Save", values: {...old, everywhere: false},
	body: f => <>
		{f.text("ntp", "NTP servers", {placeholder: "those of DHCP", help: "The preferred one first."})}
		{f.text("syslog", "Syslog server", {placeholder: "HOST, HOST:PORT or tcp://HOST"})}
		{f.text("server", "NUT server of the UPS", {placeholder: "HOST or HOST:PORT"})}
		{f.values.server && <>
			<div class="pair">{f.text("name", "UPS name", {required: true})}{f.text("below", "Shut down below a runtime of", {placeholder: "10m"})}</div>
			{f.select("scope", "Shut down", [["", "The cluster"], ["node", "Only the node"]])}
		</>}
		{state.cluster && f.check("everywhere", "Apply the filled-in and the changed fields to all nodes")}
	</>,
	async submit({everywhere, ...v}) {
		// A field that was and is empty leaves another node's own value alone.
		const keys = Object.fromEntries(Object.entries(v).filter(([key, value]) => value || old[key as keyof Values]))
		await store(keys)
		changed("settings")
		if (everywhere) await storeOnOthers(keys)
	},
})

export function Services() {
	const now = useLoad(load, [useEvents("settings")])
	return <Section title="Time, syslog and UPS" actions={<Admin label="Edit time, syslog and UPS" run={async () => edit(await load())}>Edit</Admin>}>
		<Await from={now}>{v => <Facts list={[
			["NTP servers", v.ntp || "those of DHCP"], ["Syslog server", v.syslog || "none"], ["UPS", v.server ? `${v.name}@${v.server}` : "none"],
		]}/>}</Await>
	</Section>
}
