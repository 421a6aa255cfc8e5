import {api} from "../api"
import {join, moment} from "../format"
import {useLoad} from "../ui/hooks"
import {Await, Hint, Section, Table} from "../ui/parts"

const phases = {trust: "Trusts the new CA too", switch: "Uses the new CA, still trusts the old one"}
const refresh = 10_000 // ms

const date = (time?: string) => time && <time dateTime={time}>{moment(time).slice(0, 10)}</time>

// Keys shows the certificates by which nodes know each other. Only the key folder can rotate them.
export function Keys() {
	const keys = useLoad(() => api("GET /v1/keys"), [], refresh)
	return (
		<Section title="Node keys">
			<Await from={keys}>
				{all => (
					<>
						<Table
							head={["Node", "State", "Certificate expires", "CA", "CA expires"]}
							rows={all.map(k => [
								k.node + (k.witness ? " (witness)" : ""),
								k.problem
									? `Unknown: ${k.problem}`
									: join(
											k.phase ? phases[k.phase] : k.generation ? "Rotated" : "Never rotated",
											all.some(other => other.generation > k.generation) && "behind other nodes",
											k.stateless && "no node.state to store new keys",
										),
								date(k.expires),
								k.authority,
								date(k["authority-expires"]),
							])}
						/>
						{all.some(k => k.phase || (!k.problem && k.generation !== all[0]?.generation)) && (
							<Hint>
								A rotation is not finished. <code>ringoctl key resume</code> finishes it.
							</Hint>
						)}
					</>
				)}
			</Await>
			<Hint>
				Keys are rotated while VMs run, from the PC with the key folder: <code>ringoctl key rotate NODE</code> for a
				node, and <code>ringoctl key rotate-ca</code> for the CA and all nodes.
			</Hint>
		</Section>
	)
}
