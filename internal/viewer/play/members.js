// Who is a voter and who is a learner, according to a configuration.

/**
 * @param {string} configuration Such as "voters 1 4 5 outgoing 1 2 3 learners 6".
 */
export function membersOf(configuration) {
	/** @param {string} part */
	const listed = (part) => new RegExp(part + " ([\\d ]*\\d)").exec(configuration)?.[1].split(" ").map(Number) ?? [];
	return { voters: listed("voters"), outgoing: listed("outgoing"), learners: listed("learners") };
}

/**
 * What a server is according to its own latest configuration. It is empty while all servers are simply voters.
 *
 * @param {import("./model.js").Model} model
 * @param {number} server
 * @param {number} row
 */
export function membershipOf(model, server, row) {
	/** @param {number} id */
	const nameOf = (id) => {
		const { voters, outgoing, learners } = membersOf(model.server(id, row).state.configuration);
		if (voters.includes(id)) {
			return outgoing.length === 0 ? "voter" : outgoing.includes(id) ? "old and new voter" : "new voter";
		}
		return learners.includes(id) ? "learner" : outgoing.includes(id) ? "old voter" : "not a member";
	};
	return model.servers.every((id) => nameOf(id) === "voter") ? "" : nameOf(server);
}
