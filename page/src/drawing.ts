// The data that Python computes for a run (`drawing` in analysis/render/lanes). Times are in µs.
// A lane is an index in `nodes`. A leadership (a node and its term) is an index in `leaderships`, or -1 for none.

export type Role = 'leads' | 'follows' | 'campaigns' | 'serves' | 'none';
export type Part = [lane: number, role: Role, condition: string, leadership: number, from: number, to: number];
export type Leadership = [lane: number, from: number, to: number, term: number];
/** One occurrence of a fault. `description` is the user's name for it, or ''. */
export type Fault = [fault: number, noun: string, description: string, lanes: number[], from: number, to: number];
/** A time window whose messages can be shown. Its button is at `at` in `row`; the row after the last node is the store. */
export type Excerpt = [row: number, at: number, from: number, to: number, title: string, leadership: number];
export type Message = [
  source: string, target: string, type: string, label: string, outcome: string,
  sent: number, arrived: number, fields: Record<string, unknown>, cause: number | string | null,
];
/** A timeout, lease or session that counted down from `length` on the node's own clock. `holder` is '' for the node's own timer. */
export type Countdown = [node: string, name: string, holder: string, from: number, to: number, length: number, hasFired: boolean];
/** A new value of a node: its term as text, its condition, the rate of its clock, its commit index, its vote in an open election, or the votes that it has counted. */
export type Change = [node: string, what: 'term' | 'condition' | 'rate' | 'committed' | 'vote' | 'tally', at: number, value: string | number];
export type Write = [resource: string, node: string, at: number, term: number, isAccepted: boolean, isStale: boolean];
/** The contents of an excerpt (leadersim/_play/close_up.py). Static pages have only the messages. */
export interface CloseUp { from?: number; messages: Message[]; terms?: Change[]; timers?: Countdown[] }

/** What the view of the cluster shows between two times (analysis/render/lanes/animation.py). */
export interface Animation {
  from: number; to: number;
  /** All nodes, with the stores and the clients. */
  nodes: string[];
  kinds: [label: string, outcome: string, isMinor: boolean][];
  /** Indices in `nodes` and `kinds`, in the order of sending. */
  messages: [source: number, target: number, kind: number, sent: number, arrived: number][];
  countdowns: Countdown[]; terms: Change[]; writes: Write[];
  /** The votes, tallies and commit indices. */
  changes: Change[];
}

export interface Drawing {
  /** Where the picture ends. The run may have been watched for longer, so periods can reach beyond it. */
  end: number;
  /** The scenario's `duration`. The picture goes past it only if something happened then. */
  duration: number;
  /** The time of day at which the run starts, since midnight, if the scenario has a `start`. */
  time_of_day: number | null;
  digest: string;
  nodes: string[];
  contenders: number;
  resources: string[];
  clients: string[];
  /** Each change of the nodes that a client is cut off from. Only the clients that a fault names are listed. */
  client_cuts: [client: string, from: number, peers: string[]][];
  links: [at: number, isCut: boolean, links: [source: string, target: string][]][];
  /** The rates of the clocks, and the conditions of the nodes that have no `parts`. */
  changes: Change[];
  leaderships: Leadership[];
  /** The fencing token of each leadership. It is empty unless the store checks them. */
  tokens: string[];
  /** The processes that ended by themselves. */
  exits: [lane: number, at: number, reason: string][];
  parts: Part[];
  /** When the store first accepted a write or a read from each leadership. */
  owners: [leadership: number, from: number][];
  faults: Fault[];
  roles: string[];
  /** Durations are text, so that they equal the summary's. A run that never had a leader has none. */
  outages: [from: number, to: number, what: string, downtime: string, remarks: string][];
  split_brain: [from: number, to: number, length: string][];
  /** The target of a write is a store, a server or a subscriber. */
  stale: [lane: number, at: number, target: string][];
  refused: [lane: number, at: number, target: string][];
  /** Each occurrence of a harm. `victim` is the name of a client, store or server, or ''. */
  anomalies: [at: number, what: string, victim: string][];
  excerpts: Excerpt[];
}

export const HUES = 6;
export const hue = (leadership: number) => (leadership < 0 ? 'var(--quiet)' : `var(--hue${leadership % HUES})`);
export const onHue = (leadership: number) => `var(--on${leadership % HUES})`;

/** Format a duration like `format_duration` in analysis/formatting.py. */
export function formatDuration(us: number): string {
  const s = us / 1e6;
  if (s < 0.0995) return `${s < 0.0095 ? +(s * 1000).toPrecision(2) : Math.round(s * 1000)} ms`;
  return `${s.toFixed(s < 0.995 ? 2 : s < 99.95 ? 1 : 0)} s`;
}

/** Format a point in a run like `format_instant` in analysis/formatting.py. */
export function formatInstant(us: number, timeOfDay: number | null, decimals = 1): string {
  if (timeOfDay === null) return `${(us / 1e6).toFixed(decimals)} s`;
  const unit = 10 ** (6 - decimals), rounded = Math.round((timeOfDay + us) / unit) * unit;
  const text = new Date(rounded / 1000).toISOString().slice(11, 23);
  return text.slice(0, decimals ? 9 + decimals : 8);
}

/** Format a period of a run, as in "from 14:02:05.0 to 14:02:40.0". */
export function formatPeriod(from: number, to: number, timeOfDay: number | null): string {
  const first = formatInstant(from, timeOfDay), last = formatInstant(to, timeOfDay);
  return first === last ? `at ${first}` : `from ${first} to ${last}`;
}

/** The colour of an excerpt: that of its leadership, or red for a violation, which has none. */
export const excerptHue = ([, , , , , leadership]: Excerpt) => (leadership < 0 ? 'var(--anomaly)' : hue(leadership));

export const counted = (n: number, thing: string) => `${n.toLocaleString('en')} ${thing}${n === 1 ? '' : 's'}`;
