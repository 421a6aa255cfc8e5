// Silences keep alerts from the receivers for a time.
import {reportChange} from "../access/change"
import {api, type Schema} from "../api"
import {moment} from "../format"
import {may, state} from "../state"
import {dialog} from "../ui/dialog"
import type {Loaded} from "../ui/hooks"
import {Await, Button, Hint, Section, Table} from "../ui/parts"

const hour = 3600
const lengths = (
	[
		[1, "1 hour"],
		[2, "2 hours"],
		[8, "8 hours"],
		[24, "1 day"],
		[7 * 24, "1 week"],
		[30 * 24, "30 days"],
	] as const
).map(([hours, label]) => [String(hours * hour), label] as const)

// An older node sends no list of kinds, so offer the kinds that it has raised.
export const silence = async (like?: Schema["Alert"]) => {
	const {kinds, open, history} = await api("GET /v1/alerts")
	return ask([...new Set(kinds ?? [...open, ...history].map(a => a.kind))].sort(), like)
}

const ask = (kinds: string[], like?: Schema["Alert"]) =>
	dialog({
		title: "Silence alerts",
		yes: "Silence",
		values: {
			kind: like?.kind ?? "",
			object: like?.object ?? "",
			node: like?.node ?? "",
			for: String(2 * hour),
			comment: "",
		},
		body: f => (
			<>
				<Hint>Alerts that are still open when the silence ends are sent then.</Hint>
				{f.select("kind", "Kind", [["", "All"], ...kinds])}
				{f.text("object", "Object", {placeholder: "vm web", help: "Empty: all. A * at the end matches any rest."})}
				{state.cluster && f.select("node", "Node", [["", "All"], ...state.cluster.members.map(m => m.name)])}
				{f.select("for", "For", lengths)}
				{f.text("comment", "Comment", {maxLength: 200})}
			</>
		),
		submit: v =>
			api("POST /v1/alerts/silences", {body: {...v, for: +v.for}}).then(({warnings}) => reportChange({warnings})),
	})

const end = (id: string) => api("DELETE /v1/alerts/silences/{id}", {id}).then(reportChange)

export const Silences = ({from, changed}: {from: Loaded<Schema["Silence"][]>; changed(): void}) => (
	<Section title="Silences" actions={may("alerts") && <Button run={() => silence().then(changed)}>New silence</Button>}>
		<Await from={from}>
			{all => (
				<Table
					head={["Kind", "Object", "Node", "Until", "By", "Comment", ""]}
					none="There are no silences."
					rows={all.map(s => [
						s.kind ?? "all",
						s.object ?? "all",
						s.node ?? "all",
						<time>{moment(s.until)}</time>,
						s.user,
						s.comment,
						may("alerts") && (
							<Button
								label={`End the silence of ${s.object ?? s.kind ?? s.node ?? "all alerts"}`}
								run={() => end(s.id).then(changed)}
							>
								End
							</Button>
						),
					])}
				/>
			)}
		</Await>
	</Section>
)
