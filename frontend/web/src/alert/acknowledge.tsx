// Noting that somebody knows of an open alert.
import {reportChange} from "../access/change"
import {api, type Schema} from "../api"
import {moment, sentence} from "../format"
import {dialog} from "../ui/dialog"
import {Entitled} from "../ui/parts"

type Alert = Schema["Alert"]

const acknowledge = ({id, text}: Alert) =>
	dialog({
		title: "Acknowledge the alert",
		yes: "Acknowledge",
		values: {comment: ""},
		body: f => (
			<>
				<p>{sentence(text)}</p>
				{f.text("comment", "Comment", {
					maxLength: 200,
					help: "Everybody sees it with your name, until the alert clears or gets worse.",
				})}
			</>
		),
		submit: body => api("PUT /v1/alerts/acknowledgements/{id}", {id, body}).then(reportChange),
	})

const withdraw = ({id}: Alert) => api("DELETE /v1/alerts/acknowledgements/{id}", {id}).then(reportChange)

export function AcknowledgeButton({alert, changed}: {alert: Alert; changed(): void}) {
	const [label, run] = alert.acknowledged ? ["Unacknowledge", withdraw] : ["Acknowledge", acknowledge]
	if (alert.ended) return null
	return (
		<Entitled to="alerts" label={`${label} ${alert.kind} of ${alert.object}`} run={() => run(alert).then(changed)}>
			{label}
		</Entitled>
	)
}

export function Acknowledgement({of: {acknowledged: x}}: {of: Alert}) {
	if (!x) return null
	return (
		<div class="hint">
			Acknowledged by {x.user} at <time>{moment(x.time)}</time>
			{x.comment && `: ${x.comment}`}
		</div>
	)
}
