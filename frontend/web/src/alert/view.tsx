// The alerts of the cluster, with their silences and receivers.
import {api, type Schema, serving} from "../api"
import {moment, to} from "../format"
import {reword} from "../remedies"
import {may} from "../state"
import {useLoad} from "../ui/hooks"
import {Await, Button, Buttons, Head, Section, Table} from "../ui/parts"
import {RemedyButton} from "../ui/remedy"
import {AcknowledgeButton, Acknowledgement} from "./acknowledge"
import {Receivers} from "./receivers"
import {Rules} from "./rules"
import {Silences, silence} from "./silences"

const every = 5000 // ms

const Severity = ({of}: {of: Pick<Schema["Alert"], "severity" | "silenced" | "unconfirmed" | "ended">}) => (
	<>
		<span
			class={`state ${of.ended ? "stopped" : {critical: "crashed", warning: "waiting", info: "running"}[of.severity]}`}
		>
			{of.severity}
		</span>
		{of.silenced && <span class="tag">silenced</span>}
		{of.ended && (
			<span class="tag" title="The problem is gone. The alert is cleared once it has stayed away for a while.">
				ended
			</span>
		)}
		{of.unconfirmed && (
			<span class="tag" title="No node reports this problem now, but one has restarted or does not answer.">
				awaiting confirmation
			</span>
		)}
	</>
)

// AlertsLink has a badge with the number of open alerts that still need somebody.
export function AlertsLink() {
	const open =
		useLoad(() => api("GET /v1/alerts", {node: serving}), [], 2 * every).data?.open.filter(
			a => !a.silenced && !a.ended && !a.acknowledged && !a.unconfirmed,
		) ?? []
	return (
		<a
			href={to("alerts")}
			data-count={open.length || undefined}
			class={open.some(a => a.severity === "critical") ? "critical" : undefined}
		>
			Alerts
		</a>
	)
}

export function AlertsView() {
	const alerts = useLoad(() => api("GET /v1/alerts"), [], every)
	const silences = useLoad(() => api("GET /v1/alerts/silences"), [], every)
	const reload = () => {
		alerts.reload()
		silences.reload()
	}
	return (
		<>
			<Head title="Alerts" />
			<Section title="Open">
				<Await from={alerts}>
					{({open}) => (
						<Table
							head={["Severity", "Kind", "Object", "Node", "Since", "Problem", ""]}
							none="There are no open alerts."
							rows={open.map(a => [
								<Severity of={a} />,
								a.kind,
								a.object,
								a.node,
								<time>{moment(a.since)}</time>,
								<>
									{reword(a.text, a)}
									<Acknowledgement of={a} />
								</>,
								<Buttons>
									<RemedyButton remedy={a.remedy} node={a.node} />
									<AcknowledgeButton alert={a} changed={reload} />
									{may("alerts") && !a.silenced && (
										<Button label={`Silence ${a.kind} of ${a.object}`} run={() => silence(a).then(reload)}>
											Silence
										</Button>
									)}
								</Buttons>,
							])}
						/>
					)}
				</Await>
			</Section>
			{/* They come after the alerts, so that no button moves under the pointer. */}
			{[alerts, silences].every(from => from.data || from.error) && (
				<>
					<Silences from={silences} changed={reload} />
					<Rules every={every} />
					<Receivers every={every} />
				</>
			)}
			<Section title="History">
				{alerts.data && (
					<Table
						head={["Time", "Event", "Severity", "Kind", "Object", "Node", "Problem"]}
						none="No alert was raised so far."
						rows={alerts.data.history.map(e => [
							<time>{moment(e.time)}</time>,
							e.event,
							<Severity of={e} />,
							e.kind,
							e.object,
							e.node,
							e.text,
						])}
					/>
				)}
			</Section>
		</>
	)
}
