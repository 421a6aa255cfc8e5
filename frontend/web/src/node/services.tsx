// The servers that a node uses: time servers, syslog server and UPS.
import {reportChange} from "../access/change"
import {api} from "../api"
import {changed, state} from "../state"
import {dialog} from "../ui/dialog"
import type {Form} from "../ui/form"
import {useEvents, useLoad} from "../ui/hooks"
import {Admin, Await, Buttons, Facts, Section} from "../ui/parts"
import {withoutLines} from "./settings"
import type {Services as Values} from "./yaml"

const load = async (): Promise<Values> => (await import("./yaml")).readServices((await api("GET /v1/settings")).text)

const fields = (f: Form<Values>) => (
	<>
		{f.text("ntp", "NTP servers", {placeholder: "those of DHCP", help: "The preferred one first."})}
		{f.text("syslog", "Syslog server", {placeholder: "HOST, HOST:PORT or tcp://HOST"})}
		{f.text("server", "NUT server of the UPS", {placeholder: "HOST or HOST:PORT"})}
		{f.values.server && (
			<>
				<div class="pair">
					{f.text("name", "UPS name", {required: true})}
					{f.text("below", "Shut down below a runtime of", {placeholder: "10m"})}
				</div>
				{f.select("scope", "Shut down", [
					["", "The cluster"],
					["node", "Only the node"],
				])}
			</>
		)}
	</>
)

async function edit(): Promise<void> {
	const yaml = await import("./yaml")
	await dialog({
		title: "Time, syslog and UPS",
		yes: "Save",
		values: await load(),
		body: fields,
		async submit(values) {
			const {text, version} = await api("GET /v1/settings")
			await api("PUT /v1/settings", {version, body: {text: yaml.changeServices(text, values)}}).catch(withoutLines)
			changed("settings")
		},
	})
}

export async function editSharedServices(): Promise<void> {
	const [yaml, {text, version}] = await Promise.all([import("./yaml"), api("GET /v1/cluster/settings")])
	await dialog({
		title: "Time, syslog and UPS of the cluster",
		yes: "Save",
		values: yaml.readServices(text),
		body: f => (
			<>
				<p>What is filled in replaces the setting of every node, also of those that join later.</p>
				{fields(f)}
			</>
		),
		async submit(values) {
			await api("PUT /v1/cluster/settings", {version, body: {text: yaml.changeServices(text, values)}}).then(
				reportChange,
				withoutLines,
			)
			changed("settings")
		},
	})
}

export function Services() {
	const now = useLoad(load, [useEvents("settings")])
	return (
		<Section
			title="Time, syslog and UPS"
			actions={
				<Buttons>
					<Admin label="Edit time, syslog and UPS" run={edit}>
						Edit
					</Admin>
					{state.cluster && <Admin run={editSharedServices}>Edit for all nodes</Admin>}
				</Buttons>
			}
		>
			<Await from={now}>
				{v => (
					<Facts
						list={[
							["NTP servers", v.ntp || "those of DHCP"],
							["Syslog server", v.syslog || "none"],
							["UPS", v.server ? `${v.name}@${v.server}` : "none"],
						]}
					/>
				)}
			</Await>
		</Section>
	)
}
