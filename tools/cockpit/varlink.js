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
					reject(new Failure(error, [{ what: parameters.parameter, reason: `${error} ${JSON.stringify(parameters)}`, ...parameters }]));
				else if (isLast(parameters))
					resolve(parameters);
				else
					continue;
				channel.close();
				return;
			}
		});
		channel.addEventListener("close", (_, { problem = "disconnected" }) =>
			reject(new Failure(problem, [{ reason: problem === "not-found" ? "pathd is not running"
				: `the connection to pathd failed: ${cockpit.message(problem)}` }])));
		channel.send(new TextEncoder().encode(JSON.stringify(request) + "\0"));
	});
}

export const call = (method, parameters = {}) => exchange({ method: `org.pathd.${method}`, parameters }, () => true);

// Returns a fault's reason without the name of its object, which "cannot connect to NAME" repeats.
const pattern = (what, reason = "") => reason.replace(`${what}:`, "\0:").replace(` to ${what}:`, ":");

// Returns one fault for all that differ only in the name of their object, as pathctl does.
export function merged(faults) {
	const groups = new Map();

	for (const fault of faults) {
		const key = JSON.stringify([pattern(fault.what, fault.reason), fault.hint]);

		groups.set(key, [...groups.get(key) ?? [], fault]);
	}
	return [...groups.values()].map(group => {
		const what = [...new Set(group.map(fault => fault.what))].join(", ");

		return what === (group[0].what ?? "") ? group[0]
			: { ...group[0], what, reason: pattern(group[0].what, group[0].reason).replace("\0", () => what) };
	});
}

// A portal that does not respond has the result "ok", because the login can succeed through other portals.
// If it does not, the fault of the request repeats the detail of one such result.
function failUnresponsive(results, fault) {
	const first = fault && results.find(result => result.detail === fault.reason);

	return results.map(({ what, detail }, i) => first && pattern(what, detail) === pattern(first.what, first.detail)
		? { what, ok: false, fault: { ...fault, what, reason: detail } } : results[i]);
}

// Throws if the reply reports a fault for the request or for one of its objects.
function checked(reply) {
	const results = failUnresponsive(reply.results ?? reply.targets ?? [], reply.fault);
	const faults = merged(results.filter(result => !result.ok).map(result => result.fault));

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
