// SPDX-License-Identifier: LGPL-2.1-or-later
// A client of org.pathd. Cockpit's bridge connects to the socket as the user who is logged in, or as root
// while that user has administrative access.

const SOCKET = "/run/pathd/pathd.sock";
const EACCES = 13;

// An error with one or more Faults of org.pathd.varlink. `kind` is the name of the Varlink error, or
// Cockpit's problem code if the connection failed. `succeeded` has the Results of the other objects.
export class Failure extends Error {
	constructor(kind, faults, succeeded = []) {
		super(faults[0].reason);
		this.kind = kind;
		this.faults = faults;
		this.succeeded = succeeded;
	}

	get denied() {
		return this.kind === "access-denied" || this.kind === "org.pathd.PermissionDenied";
	}
}

// Sends one request on a new connection, so that a slow login delays no other request. Passes the
// parameters of each reply to isLast(), and resolves to those of the last reply.
function exchange(request, isLast) {
	return new Promise((resolve, reject) => {
		// A text channel would replace the NUL byte that ends each message.
		const channel = cockpit.channel({ payload: "stream", unix: SOCKET, binary: true, superuser: "try" });
		const decoder = new TextDecoder();
		let pending = "";

		channel.addEventListener("message", (_, bytes) => {
			const messages = decoder.decode(bytes, { stream: true }).split("\0");

			messages[0] = pending + messages[0];
			pending = messages.pop();
			for (const message of messages) {
				const { error, parameters } = JSON.parse(message);

				if (error)
					reject(new Failure(error, [{ reason: `${error} ${JSON.stringify(parameters)}`, ...parameters }]));
				else if (isLast(parameters))
					resolve(parameters);
				else
					continue;
				channel.close();
				return;
			}
		});
		channel.addEventListener("close", (_, { problem = "disconnected" }) =>
			reject(new Failure(problem, [{ reason: `the connection to ${SOCKET} failed: ${cockpit.message(problem)}` }])));
		channel.send(new TextEncoder().encode(JSON.stringify(request) + "\0"));
	});
}

export const call = (method, parameters = {}) => exchange({ method: `org.pathd.${method}`, parameters }, () => true);

// Throws if the reply reports a fault for the request or for one of its objects.
function checked(reply) {
	const results = reply.results ?? reply.targets ?? [];
	const faults = results.filter(result => !result.ok).map(result => result.fault);

	if (faults.length === 0 && reply.fault)
		faults.push(reply.fault);
	if (faults.length > 0)
		throw new Failure("org.pathd.Failed", faults, results.filter(result => result.ok));
	return reply;
}

// Like call(), but also fails if the reply reports a fault.
export const change = async (method, parameters) => checked(await call(method, parameters));

// Like change(), for the operations that `pathctl pr` performs. It prints its reply even if it fails.
export async function runPr(...words) {
	const output = await new Promise((resolve, reject) =>
		cockpit.spawn(["pathctl", "pr", ...words, "--json"], { superuser: "try", err: "ignore" }).then(resolve,
			(error, printed) => printed ? resolve(printed) : reject(error)));
	const reply = JSON.parse(output);

	if (reply.error)
		throw new Failure(reply.error, [reply.parameters]);
	if (reply.fault?.code === EACCES)
		throw new Failure("org.pathd.PermissionDenied", [reply.fault]);
	return checked(reply);
}

// Returns the daemon's buffered events that follow the sequence number `after`, newest first.
export async function eventsAfter(after) {
	const events = [];

	await exchange({ method: "org.pathd.Subscribe", parameters: { after }, more: true }, ({ event }) => {
		if (event)
			events.unshift(event);
		return !event;
	});
	return events;
}
