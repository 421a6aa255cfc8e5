// A picture of a VM's screen, in its overview.
import {useState} from "preact/hooks"
import {type Schema, url} from "../api"
import {here} from "../route"
import {Button, Section} from "../ui/parts"

// Glance takes a picture when it appears, and on request. The audit log records each, so it does not renew itself.
export function Glance({vm: {name}}: {vm: Schema["VM"]}) {
	const [turn, setTurn] = useState(Date.now)
	const [failed, setFailed] = useState(0) // the turn
	return (
		<Section
			title="Screen"
			look="glance"
			actions={
				<Button label="Renew the picture" run={() => setTurn(Date.now())}>
					Renew
				</Button>
			}
		>
			{failed === turn ? (
				<p class="none">There is no picture now.</p>
			) : (
				<a href={here("vms", name, "screen")}>
					<img
						key={turn}
						src={`${url("GET /v1/vms/{name}/screenshot", {name})}?${turn}`}
						alt={`Open the screen of ${name}`}
						onError={() => setFailed(turn)}
					/>
				</a>
			)}
		</Section>
	)
}
