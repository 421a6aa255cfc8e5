// Tests of the network: a ping from the node, and the check of the whole cluster.
import {useState} from "preact/hooks"
import {api, type Schema} from "../api"
import {wordsFor} from "../remedies"
import {dialog} from "../ui/dialog"
import type {Form} from "../ui/form"
import {useLoad} from "../ui/hooks"
import {Facts, Hint, Table, Wrong} from "../ui/parts"

const blank = {host: "", size: "", port: ""}

function Ping({network: n, form: f}: {network: Schema["Network"]; form: Form<typeof blank>}) {
	const [found, setFound] = useState<Schema["PingResult"] | Error | null>(null)
	const [busy, setBusy] = useState(false)
	const send = async (e: Event) => {
		e.preventDefault()
		e.stopPropagation() // the dialog's own form would close it
		setFound(null)
		setBusy(true)
		const body = {host: f.values.host.trim(), size: Number(f.values.size), port: Number(f.values.port)}
		setFound(await api("POST /v1/networks/{name}/ping", {name: n.name, body}).catch(e => e as Error))
		setBusy(false)
	}
	return (
		<form onSubmit={send}>
			{f.text("host", "Host", {required: true})}
			<div class="pair">
				{f.number("size", "Packet size", 28, n.mtu, {placeholder: "64", help: `${n.mtu} tests the MTU.`})}
				{f.number("port", "TCP port", 1, 65535, {placeholder: "none: ICMP"})}
			</div>
			<p>
				<button type="submit" disabled={busy}>
					Send
				</button>
			</p>
			{found instanceof Error ? (
				<Wrong>{found.message}</Wrong>
			) : (
				found && (
					<Facts
						list={[
							["Result", <span class={found.outcome === "ok" ? "" : "wrong"}>{found.text}</span>],
							["Fix", found.fix],
							["From", found.source],
							["Gateway", found.gateway],
							["MAC address", found.macs?.join(", ")],
						]}
					/>
				)
			)}
		</form>
	)
}

export const ping = (network: Schema["Network"]) =>
	dialog({
		title: `Ping on ${network.name}`,
		yes: "Close",
		values: blank,
		body: form => <Ping network={network} form={form} />,
	})

function Findings() {
	const {data, error} = useLoad(() => api("POST /v1/cluster/check"), [])
	if (!data)
		return error ? (
			<Wrong>{error.message}</Wrong>
		) : (
			<>
				<p>The nodes test their paths.</p>
				<progress aria-label="Checking" />
			</>
		)
	return (
		<>
			{data.ok ? <p>Nothing has failed.</p> : <Wrong>Some tests have failed, or could not run.</Wrong>}
			<Table
				head={["State", "Check", "Node", "Finding"]}
				rows={data.findings.map(f => [
					<span class={f.state === "failed" ? "wrong" : ""}>{f.state.replace("-", " ")}</span>,
					f.check,
					f.node,
					<>
						{f.text}
						{f.fix && <Hint>Fix: {wordsFor(f.remedy) ?? f.fix}</Hint>}
					</>,
				])}
			/>
			{data.hardening && (
				<>
					<h3>What a careful site would still turn on</h3>
					<ul>
						{data.hardening.map(f => (
							<li>
								{f.text}
								<Hint>Fix: {wordsFor(f.remedy) ?? f.fix}</Hint>
							</li>
						))}
					</ul>
				</>
			)}
		</>
	)
}

export const check = (what: string) =>
	dialog({title: `Check of the ${what}`, yes: "Close", wide: true, values: {}, body: () => <Findings />})
