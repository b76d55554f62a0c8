// What must be true of the picture while each caption is shown. A condition gets the numbers that its pattern captures.
// It reads the servers from the drawing itself, and links, messages and clients from what the page draws them from.
(() => {
	const model = () => playground.game.model;
	const state = (id) => model().server(id, playground.stage.row).state;

	/** A server as it is drawn. */
	function server(id) {
		const drawn = document.querySelector(`[data-server="${id}"]`);
		const entries = [...drawn.querySelectorAll(".entry:not(.none)")].map((box) => ({
			index: Number(box.querySelector(".index").textContent), term: Number(box.querySelector("text:not(.index)")?.textContent),
			committed: box.matches(".committed"), snapshot: box.matches(".snapshot"), stored: box.querySelector(".stored") !== null,
		}));
		const label = drawn.querySelector(".said").textContent;
		return {
			id, label, entries, last: entries.at(-1)?.index ?? 0, at: (index) => entries.find((entry) => entry.index === index),
			term: Number(drawn.querySelector(".term").textContent.slice("term ".length)),
			leads: drawn.matches(".leader") && label.includes("leader"), down: drawn.matches(".down"), paused: drawn.matches(".paused"),
			timer: drawn.querySelector(".timer").getAttribute("d") !== "",
		};
	}

	const all = () => model().servers.map(server);
	const others = (...ids) => all().filter(({ id }) => !ids.includes(id));
	const ids = (holds) => all().filter(holds).map(({ id }) => id).join();
	const leaders = () => ids(({ leads }) => leads);
	const leader = () => server(Number(leaders()));
	const labels = () => all().map(({ label }) => label).join("|");
	const holders = (index, term) => all().filter(({ at }) => at(index)?.term === term);
	const cuts = () => model().cut(playground.stage.row);
	const cutsAre = (pairs) => cuts().map(String).sort().join(" ") === pairs.map(String).sort().join(" ");
	const isolated = (id) => cutsAre(others(id).flatMap((other) => [[id, other.id], [other.id, id]]));
	const sends = (id, kind) => playground.stage.flights.some(({ message }) => message.from === id && message.kind === kind);
	const follows = (id, chief) => leaders() === String(chief) && state(id).leader === chief && server(id).term === server(chief).term;
	const caughtUp = (id) => server(id).last >= state(leader().id).commit && state(id).leader === leader().id;
	const events = () => model().events.slice(0, model().steps[playground.stage.row].end);
	const received = (id, kind) => events().filter((e) => e.kind === "step" && e.server === id && e.message?.kind === kind);
	const request = () => model().operations.findLast(({ from }) => from <= playground.stage.row);
	const result = () => (request().to <= playground.stage.row ? request().learned : "");
	const commitSecondsAgo = (id, seconds) => model().server(id, playground.game.rowAt(playground.time - seconds * 1e9)).state.commit;
	const votedForItself = ({ id, label }) => label === "candidate" && state(id).vote === id;
	const overwritten = (index, term) => all().every(({ down, paused, at }) => !down && !paused && at(index).term === term && at(index).stored);

	return {
		"1-election": [
			[/^Five servers start without a leader/, () => all().length === 5 && !leaders() && all().every(({ timer }) => timer)],
			[/^Server # has timed out and asks the others for their votes in term #/, (id, term) =>
				votedForItself(server(id)) && server(id).term === term && sends(id, "Vote")],
			[/^A majority of the votes is enough. From now on server #/, (id) => leaders() === `${id}` && all().filter((s) => state(s.id).vote === id).length >= 3],
			[/^Clients send commands/, () => {
				const { index } = leader().entries.findLast(({ committed }) => committed);
				return index > 1 && all().filter(({ at }) => at(index)?.stored).length >= 3 && ids(({ at }) => at(index)?.committed) === leaders();
			}],
			[/^The leader has crashed/, () => !leaders() && all().filter(({ down }) => down).length === 1],
			[/^Server # is the leader of term #. It has every committed entry/, (id, term) =>
				leaders() === `${id}` && server(id).term === term && all().every((s) => state(s.id).commit <= server(id).last)],
			[/^The old leader restarts, still in term #/, (term) => all().every(({ down }) => !down) && all().filter((s) => s.term === term).length === 1],
			[/^Server # has seen the higher term, and follows server #/, follows],
		],
		"2-split-vote": [
			[/^Three servers have elected server #/, (id) => all().length === 3 && leaders() === `${id}`],
			[/^The leader has crashed. The other two servers are paused/, () => labels() === "paused|paused|down"],
			[/^They resume at the same moment/, () => labels() === "pre-vote|pre-vote|down"],
			[/^Both are candidates in term #/, (term) => all().filter((s) => votedForItself(s) && s.term === term).length === 2],
			[/^New random timeouts .* Server # tried again first, and is the leader of term #/, (id, term) => leaders() === `${id}` && server(id).term === term],
		],
		"3-half-deaf": [
			[/^Server # stops receiving messages from the leader, server #/, (id, chief) => leaders() === `${chief}` && cutsAre([[chief, id]])],
			[/^Server # times out/, (id) => server(id).label === "pre-vote" && server(id).term === leader().term],
			[/^The others still hear the leader, and say no. Server # keeps asking/, (id) =>
				server(id).label === "pre-vote" && cutsAre([[leader().id, id]]) && server(id).last < state(leader().id).commit &&
				received(id, "PreVoteReply").filter(({ message }) => message.reject).length > 3],
			[/^The link works again, and server # has caught up/, (id) => cutsAre([]) && caughtUp(id) && all().every(({ term }) => term === 1)],
			[/^Now the leader goes deaf: server #/, (id) => leaders() === `${id}` && cutsAre(others(id).map((other) => [other.id, id]))],
			[/^Server # has stepped down/, (id) => !leaders() && !server(id).down && cuts().length === 4],
			[/^Server # takes over/, (id) => leaders() === `${id}` && server(id).term > 1],
			[/^The links work again, and server # follows server #/, (id, chief) => cutsAre([]) && follows(id, chief)],
			[/^Server # still leads, and has committed nothing for seconds/, (id) =>
				leaders() === `${id}` && state(id).commit === commitSecondsAgo(id, 5) && server(id).last > state(id).commit && !model().verdict],
		],
		"4-stale-read": [
			[/^A client has written # to register 0, through the leader, server #/, (value, id) => leaders() === `${id}` && result().endsWith(`register 0 holds ${value}`)],
			[/^The leader is paused/, () => leader().paused && cuts().length > 0 && cuts().every((link) => link.includes(leader().id))],
			[/^The others have elected server #, and a client has written #. Server # knows nothing/, (id, value, old) =>
				server(id).leads && server(old).leads && server(old).term < server(id).term && result().endsWith(`register 0 holds ${value}`)],
			[/^Server # resumes, cut off from the others.* two leaders now/, (id) =>
				server(id).label === "leader" && isolated(id) && others(id).some(({ label, term }) => label === "leader" && term > server(id).term)],
			[/^A client has asked server # for a linearizable read, and is still waiting/, (id) =>
				server(id).leads && isolated(id) && request().asked.includes("read register 0") && result() === ""],
			[/^Server # has heard from no majority, and steps down/, (id) => !server(id).leads && request().asked.includes("read") && !result().includes("holds")],
			[/^Another client asks for a stale read, .* server # has. It gets the outdated value #/, (id, value) =>
				isolated(id) && result().endsWith(`its read, which says that register 0 holds ${value}`) && server(id).last < state(leader().id).commit],
			[/^The partition has healed. Server # has seen the higher term, and follows server #/, (id, chief) => cutsAre([]) && follows(id, chief)],
		],
		"5-figure-8": [
			[/Server #, the leader of term #, accepts a write at index #, but can only reach server #/, (id, term, index, other) =>
				leaders() === `${id}` && server(id).at(index).term === term && cutsAre(others(id, other).map((s) => [id, s.id]))],
			[/^Two of five servers have the term # entry at index #.* server # is paused/, (term, index, id) =>
				holders(index, term).length === 2 && !leaders() && server(id).paused && cutsAre([])],
			[/^The other three elect server #, which puts its own term # entry at index #/, (id, term, index) =>
				leaders() === `${id}` && ids(({ at }) => at(index)?.term === term) === `${id}` && isolated(id)],
			[/^Server # crashes, server # restarts/, (crashed, started) => ids(({ down }) => down) === `${crashed}` && !server(started).down && cutsAre([])],
			[/^Server # is elected again, in term #.* old term # entry at index #/, (id, term, old, index) =>
				leaders() === `${id}` && server(id).term === term && server(id).at(index).term === old],
			[/^Now a majority has the term # entry at index #/, (term, index) =>
				holders(index, term).filter(({ at }) => at(index).stored).length >= 3 && all().every(({ at }) => !at(index)?.committed)],
			[/^No. If server # crashes at this moment, and server # restarts/, (crashed, started) => server(crashed).down && !server(started).down],
			[/^… server # can still be elected, in term #, because its log ended with term # .* its voters with term #/, (id, term, own, old) =>
				leaders() === `${id}` && server(id).term === term && server(id).entries.findLast(({ stored }) => stored).term === own &&
				others(id).filter(({ entries }) => entries.at(-1).term === old).length >= 2],
			[/^All servers are back, and server # has overwritten index # with its term # entry/, (id, index, term) => leaders() === `${id}` && overwritten(index, term)],
			[/^So a leader counts replicas only for entries of its own term/, () => {
				const committed = leader().entries.filter((entry) => entry.committed);
				return committed.at(-1).term === leader().term && committed.at(-2).term < leader().term;
			}],
		],
		"6-joint-consensus": [
			[/^The cluster has three voters/, () => labels() === "voter|leader, voter|voter|not a member|not a member"],
			[/^They first join as learners/, () => labels() === "voter|leader, voter|voter|learner|learner" && caughtUp(4) && caughtUp(5)],
			[/^Now they are to replace voters 2 and 3/, () => labels() === "voter|leader, voter|voter|learner|learner"],
			[/^So the cluster passes through a joint configuration, at index #/, (index) =>
				labels() === "old and new voter|leader, old voter|old voter|new voter|new voter" && all().every(({ at }) => at(index))],
			[/^A majority of the new voters has stored entry #/, (index) => ids(({ at }) => at(index).stored) === "2,4,5" && !leader().at(index).committed],
			[/^The disks work again, so the joint configuration is committed/, () =>
				leader().label === "leader, not a member" && state(2).configuration === "voters 1 4 5" && server(1).label === "old and new voter"],
			[/^Server 2 has handed over to server #. The voters are 1, 4 and 5/, (id) =>
				leaders() === `${id}` && labels().replace("leader, ", "") === "voter|not a member|not a member|voter|voter"],
		],
		"7-snapshot-race": [
			[/^Server # has crashed/, (id) => ids(({ down }) => down) === `${id}` && leaders() !== ""],
			[/^Each running server has taken a snapshot/, () => all().every(({ down, entries }) => down || entries[0].snapshot)],
			[/^Server # restarts. The entries that it needs have been compacted/, (id) =>
				!server(id).down && state(id).last < model().server(leader().id, playground.stage.row).log.base],
			[/^The leader has crashed in the middle of the transfer/, () =>
				!leaders() && received(1, "SnapshotChunk").length > 0 && !server(1).entries.some(({ snapshot }) => snapshot)],
			[/^The new leader, server #, must start over/, (id) =>
				leaders() === `${id}` && received(1, "SnapshotChunk").every(({ message }) => message.from !== id) && !server(1).entries.some(({ snapshot }) => snapshot)],
			[/^Server # has installed the snapshot/, (id) => server(id).entries.at(-1).snapshot],
			[/^Server # has received the entry after the snapshot/, (id) => caughtUp(id) && !server(id).entries.at(-1).snapshot],
		],
		"8-wiped-disk": [
			[/^Three voters have the same log/, () => all().length === 3 && all().every(({ last, at }) => last === leader().last && at(last).stored)],
			[/^Server 3 has lost its disk/, () => server(3).label === "down, disk wiped" && server(3).term === 0 && server(3).last === 0 && !state(3).vote],
			[/^It has therefore restarted with a new identity/, () =>
				server(3).label === "not a member" && server(3).last === 0 && !state(3).vote && state(leader().id).commit > commitSecondsAgo(leader().id, 1.5)],
			[/^An operator has added it again, as a learner/, () => server(3).label === "learner" && server(3).last > 0],
			[/^Server 3 had every committed entry, so it has been promoted/, () => state(3).configuration === "voters 1 2 3" && caughtUp(3)],
		],
	};
})()
