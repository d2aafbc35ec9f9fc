// What the view of the cluster reads from a run: the messages, the events, and the state of a node at any time. Times are in µs.
import { type Animation, type Change, type Countdown, type Drawing, type Part, type Write } from '../drawing';

export interface Flight {
  /** `label` is '' for the messages of TCP and those within a lock service. */
  source: string; target: string; label: string; outcome: string; sent: number; arrived: number;
  /** It is a client's, TCP's own or internal to a lock service, and so says little about the election. */
  isMinor: boolean;
  /** Its link has not carried such a message lately. The playback slows down for these, and steps stop at them. */
  isNew: boolean;
  /** The leadership in whose name it was sent, or -1. */
  leadership: number;
}
export interface RunEvent { at: number; text: string }
export interface Recording {
  drawing: Drawing;
  animation: Animation;
  flights: Flight[];
  events: RunEvent[];
  /** The median latency of the messages. */
  latency: number;
  /** The usual length of the longest kind of timeout or lease, or a tenth of the run if there is none. */
  timeout: number;
  changes: Map<string, Change[]>;
  countdowns: Map<string, Countdown[]>;
  writes: Map<string, Write[]>;
}

export const NO_ANIMATION: Animation = { from: 0, to: 0, nodes: [], kinds: [], messages: [], countdowns: [], terms: [], changes: [], writes: [] };
/** What a lost message's `outcome` means. */
export const LOSSES: Record<string, string> = { cut: 'is lost at the partition', lost: 'is lost', down: 'finds nobody there' };
/** This many messages of one kind on one link are routine, unless they follow an unusually long silence. */
const MANY_MESSAGES = 12;
export const linkOf = (source: string, target: string) => `${source}\n${target}`;

function groupBy<T>(items: T[], keyOf: (item: T) => string): Map<string, T[]> {
  const groups = new Map<string, T[]>();
  for (const item of items) {
    const key = keyOf(item);
    if (!groups.has(key)) groups.set(key, []);
    groups.get(key)!.push(item);
  }
  return groups;
}

const median = (values: number[]): number | undefined => values.sort((a, b) => a - b)[values.length >> 1];

export function record(drawing: Drawing, animation: Animation): Recording {
  const lengths = [...groupBy(animation.countdowns, ([, name]) => name).values()].map((each) => median(each.map((countdown) => countdown[5]))!);
  const timeout = lengths.length ? Math.max(...lengths) : drawing.end / 10;
  const latency = median(animation.messages.map(([, , , sent, arrived]) => arrived - sent).filter(Boolean)) ?? 1000;
  const recording: Recording = {
    drawing, animation, latency, timeout, events: [],
    flights: flightsOf(drawing, animation, latency, timeout),
    changes: groupBy([...animation.terms, ...animation.changes, ...drawing.changes], ([node, what]) => linkOf(node, what)),
    countdowns: groupBy(animation.countdowns, ([node]) => node),
    writes: groupBy(animation.writes, ([resource]) => resource),
  };
  recording.events = eventsOf(recording);
  return recording;
}

function flightsOf(drawing: Drawing, { nodes, kinds, messages, writes, from }: Animation, latency: number, timeout: number): Flight[] {
  const flights = messages.map(([sender, receiver, kind, sent, arrived]): Flight => {
    const source = nodes[sender], target = nodes[receiver], [label, outcome, isDetail] = kinds[kind];
    const part = partAt(drawing, source, sent), leadership = part?.[1] === 'leads' ? part[3] : -1;
    const isMinor = isDetail || drawing.clients.includes(source) || drawing.clients.includes(target);
    // The trace has no time of flight for a message that is lost as it is sent. It gets half way.
    if (outcome in LOSSES) arrived = Math.max(arrived, sent + Math.ceil(latency / 2));
    return { source, target, label: isDetail ? '' : withoutLongPath(label), outcome, sent, arrived, isMinor, leadership, isNew: false };
  });
  const kindOf = ({ source, target, label, outcome }: Flight) => `${linkOf(source, target)} ${label.replace(/\d+/g, '')} ${outcome}`;
  const campaigns = ({ source, target, sent }: Flight) => [source, target].some((node) => partAt(drawing, node, sent)?.[1] === 'campaigns');
  for (const alike of groupBy(flights.filter(({ isMinor }) => !isMinor), kindOf).values()) {
    const gaps = alike.map(({ sent }, i) => sent - (alike[i - 1]?.sent ?? (from || -Infinity)));
    // Heartbeats and renewals repeat well within a timeout, and attempts at an election do not. A workload has its own rhythm.
    const rhythm = alike.length >= MANY_MESSAGES ? 5 * median([...gaps])! : 0;
    alike.forEach((flight, i) => { flight.isNew = gaps[i] > 0.6 * timeout && (gaps[i] > rhythm || campaigns(flight)); });
  }
  // A write belongs to the leadership that prepared it, also if that has ended meanwhile.
  const judged = new Map(writes.map((write) => [`${linkOf(write[1], write[0])} ${write[2]}`, write])), harmful = new Set(firstHarmful(writes));
  for (const flight of flights) {
    const write = flight.label && judged.get(`${linkOf(flight.source, flight.target)} ${flight.arrived}`);
    if (!write) continue;
    flight.leadership = writerOf(drawing, write);
    if (drawing.tokens.length) flight.label += `, token ${write[3]}`;
    if (harmful.has(write)) Object.assign(flight, { isNew: true, isMinor: false });
  }
  return flights;
}

/** Return the leadership in which a write was sent. Its sender may have been elected again before it arrived. */
export const writerOf = ({ leaderships, nodes }: Drawing, [, node, , sentIn]: Write) => leaderships.findIndex(([lane, , , term]) => nodes[lane] === node && term === sentIn);

const newestLeader = ({ leaderships, nodes }: Drawing, at: number): string | undefined => nodes[leaderships.findLast(([, from]) => from <= at)?.[0] ?? -1];

/** A path, such as that of a sequential znode, can be longer than a link. */
const withoutLongPath = (label: string) => (label.length > 23 ? label.replace(/ \/\S*/, '').replace(/:$/, '') : label);

/** Return the first stale or rejected write of each leadership at each store. */
function firstHarmful(writes: Write[]): Write[] {
  const harmful = writes.filter(([, , , , isAccepted, isStale]) => isStale || !isAccepted);
  return [...groupBy(harmful, ([resource, node, , term]) => `${linkOf(node, resource)} ${term}`).values()].map(([first]) => first);
}

// The state at one time -------------------------------------------------------------------------------

/** Return the value that a node's term, vote or other property has at a time. */
export const valueAt = ({ changes }: Recording, node: string, what: Change[1], at: number) =>
  changes.get(linkOf(node, what))?.findLast((change) => change[2] <= at)?.[3];

export const partAt = (drawing: Drawing, node: string, at: number): Part | undefined =>
  drawing.parts.findLast((part) => drawing.nodes[part[0]] === node && part[4] <= at);

/** Return the directed links that are cut at a time. */
export function cutAt({ drawing }: Recording, at: number): Set<string> {
  const cut = new Set<string>();
  for (const [when, isCut, links] of drawing.links) {
    if (when > at) break;
    for (const link of links) cut[isCut ? 'add' : 'delete'](linkOf(...link));
  }
  return cut;
}

/** Return the periods of a countdown in which its node's clock had one rate. */
function ratesOf(recording: Recording, [node, , , from, to]: Countdown): [from: number, to: number, rate: number][] {
  const changes = (recording.changes.get(linkOf(node, 'rate')) ?? []).map((change) => change[2]).filter((at) => from < at && at < to);
  return [from, ...changes].map((at, i) => [at, changes[i] ?? to, Number(valueAt(recording, node, 'rate', at) ?? 1)]);
}

/** Return the time that a countdown has left, by its node's own clock. */
export function timeLeft(recording: Recording, countdown: Countdown, at: number): number {
  const passed = ratesOf(recording, countdown).reduce((sum, [from, to, rate]) => sum + Math.max(0, Math.min(at, to) - from) * rate, 0);
  return Math.max(0, countdown[5] - passed);
}

/** Return when a countdown reached zero, if it did. A paused process notices that only later. */
function runsOutAt(recording: Recording, countdown: Countdown): number | undefined {
  let left = countdown[5];
  for (const [from, to, rate] of ratesOf(recording, countdown)) {
    // The period and the length were each rounded by up to 1 µs.
    if (left < (to - from - 1) * rate - 1) return Math.ceil(from + left / rate);
    left -= (to - from) * rate;
  }
  return countdown[6] ? countdown[4] : undefined;
}

/** Return the countdown that a node shows. A server that times several sessions shows that of the newest leader. */
export function countdownAt({ drawing, countdowns }: Recording, node: string, at: number): Countdown | undefined {
  const running = (countdowns.get(node) ?? []).filter(([, , , from, to]) => from <= at && at < to);
  const leader = newestLeader(drawing, at);
  const isServer = drawing.nodes.indexOf(node) >= drawing.contenders;
  const own = running.find(([, , holder]) => !holder);
  return isServer ? running.find(([, , holder]) => holder === leader) ?? own : own ?? running.at(-1);
}

// Events ----------------------------------------------------------------------------------------------

/** Return what a step stops at, in order of time. Within one instant, causes come before their effects. */
function eventsOf(recording: Recording): RunEvent[] {
  const { drawing, animation, flights } = recording;
  const effects = [...faultEvents(drawing), ...roleEvents(recording)], told = new Set(effects.map(({ at }) => at));
  const events: RunEvent[] = [
    ...flights.filter(({ isNew }) => isNew).map(arrivalOf),
    ...countdownEvents(recording),
    ...drawing.faults.filter((fault) => !told.has(fault[4])).map(([, noun, description, , at]) => ({ at, text: `A fault begins: ${description || noun}` })),
    ...effects,
    ...firstHarmful(animation.writes).map(([resource, node, at, , isAccepted]) =>
      ({ at, text: `${nameOf(resource)} ${isAccepted ? 'accepts a stale write' : 'rejects a write'} from ${node}` })),
    ...[...groupBy(drawing.anomalies, ([, what, victim]) => linkOf(what, victim)).values()].map(([[at, what, victim]]) =>
      ({ at, text: victim ? `Problem at ${nameOf(victim)}: ${what}` : `Problem: ${what}` })),
  ];
  return events.filter(({ at }) => 0 <= at && at <= drawing.end).sort((a, b) => a.at - b.at);
}

function arrivalOf({ source, target, label, outcome, arrived }: Flight): RunEvent {
  const from = `“${label}” from ${nameOf(source)}`;
  return { at: arrived, text: outcome in LOSSES ? `${from} to ${nameOf(target)} ${LOSSES[outcome]}` : `${from} reaches ${nameOf(target)}` };
}

/** Return the last heartbeat, renewal or other message between two times. Those of clients would hide all others. */
export function lastRoutineMessage({ flights }: Recording, after: number, at: number): RunEvent | undefined {
  let last: Flight | undefined;
  for (const flight of flights) {
    if (flight.sent > at) break;
    if (!flight.isMinor && flight.arrived > (last?.arrived ?? after) && flight.arrived <= at) last = flight;
  }
  return last && arrivalOf(last);
}

/** Unlike a name that the user chose, the default one of the store does not say what it is. */
export const nameOf = (node: string) => (node === 'r1' ? 'store r1' : node);

/** Return when the countdowns ran out, except those that no longer mattered, and timers at which a node only checked that all is well. */
function countdownEvents(recording: Recording): RunEvent[] {
  const { drawing, animation, flights } = recording, sendings = new Set(flights.map(({ source, sent }) => `${source} ${sent}`));
  return animation.countdowns.flatMap((countdown) => {
    const [node, name, holder] = countdown, at = runsOutAt(recording, countdown);
    if (at === undefined || (holder && holder !== newestLeader(drawing, at))) return [];
    const part = partAt(drawing, node, at);
    if (name === 'timeout' && part?.[1] === 'follows' && part[2] !== 'paused' && !sendings.has(`${node} ${at}`)) return [];
    return [{ at, text: holder && holder !== node ? `The ${name} of ${holder} runs out by the clock of ${node}` : `The ${name} of ${node} runs out` }];
  });
}

function describeLinks(directed: [string, string][], isCut: boolean): string {
  const done = isCut ? 'cut' : 'restored', ends = [...new Set(directed.flat())];
  if (directed.length === 1) return `The link from ${ends.join(' to ')} is ${done}`;
  if (ends.length === 2) return `The link between ${ends.sort().join(' and ')} is ${done}`;
  const common = ends.find((node) => directed.every((link) => link.includes(node)));
  if (common) return isCut ? `${common} is partitioned` : `${common} is connected again`;
  return isCut ? 'The network is partitioned' : 'The partition heals';
}

function faultEvents({ links, changes }: Drawing): RunEvent[] {
  return [
    ...links.map(([at, isCut, directed]) => ({ at, text: describeLinks(directed, isCut) })),
    ...changes.flatMap(([node, what, at, value], i) => {
      if (what === 'condition') return at ? [{ at, text: `${nameOf(node)} is ${value || 'running'}` }] : [];
      const before = changes.slice(0, i).findLast((change) => change[0] === node && change[1] === what)?.[3] ?? 1;
      return value === before ? [] : [{ at, text: `The clock of ${node} runs at ${+(100 * Number(value)).toFixed(2)} % of normal speed` }];
    }),
  ];
}

function roleEvents(recording: Recording): RunEvent[] {
  const { drawing: { parts, nodes, exits }, animation } = recording;
  return parts.flatMap(([lane, role, condition, leadership, at], i) => {
    const [, before, was, led] = parts[i - 1]?.[0] === lane ? parts[i - 1] : [lane, 'follows', '', -1];
    const texts: string[] = [];
    const reason = exits.find((exit) => exit[0] === lane && exit[1] === at)?.[2];
    if (condition === 'down' && was !== 'down') texts.push(reason ? `exits: ${reason}` : 'goes down');
    if (was === 'down' && condition !== 'down') texts.push('restarts');
    if (condition === 'paused' && was !== 'paused') texts.push('is paused');
    if (was === 'paused' && condition !== 'paused' && condition !== 'down') texts.push('resumes');
    const tally = at <= animation.to && valueAt(recording, nodes[lane], 'tally', at), withVotes = tally ? ` with ${tally}` : '';
    const verb = at ? 'becomes' : 'is'; // a role at 0 may date from the warm-up
    if (role === 'leads' && (before !== 'leads' || led !== leadership)) texts.push(`${verb} the leader${withVotes}`);
    if (role === 'serves' && before !== 'serves') texts.push(`${verb} the leader of the servers${withVotes}`);
    if (before === 'leads' && role !== 'leads' && role !== 'none') texts.push('stops leading');
    if (role === 'campaigns' && before !== 'campaigns') texts.push(`${verb} a candidate`);
    return texts.length ? [{ at, text: `${nodes[lane]} ${texts.join(' and ')}` }] : [];
  });
}
