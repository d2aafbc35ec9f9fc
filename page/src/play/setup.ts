// The user's setup and its encoding in a URL. leadersim/_play/playground.py turns a setup into a scenario.
import type { Animation, CloseUp, Drawing } from '../drawing';

/** A fault, with times in seconds. `of` is its index in the file, or null if it is new. Other null fields keep the file's value. */
export interface FaultSetup { of: number | null; kind: string; moves: boolean; at: number | null; for: number | null; who: string[] | null }
/** `timeouts` holds the changed `values` of each protocol's timeouts. `row` names the example that replaces the file of a lesson with a table. */
export interface Setup { row?: string; protocol: string; seed: number; fenced: boolean | null; faults: FaultSetup[]; timeouts: Record<string, Record<string, number[]>> }
/** A parameter that the user can change: one number or the two ends of a range, in `seconds` or without a unit. */
export interface Timeout { name: string; doc: string; seconds: boolean; values: number[] }
export interface Start {
  name: string; title: string; description: string; duration: number; setup: Setup;
  protocols: Record<string, string>; timeouts: Record<string, Timeout[]>; notes: Record<string, string>;
  compared_seeds: number;
  /** The examples under which a lesson compares the protocols. */
  rows: { title: string; description: string; setup: Setup }[];
  /** Outside the course, the menu is empty. `free_play` names the example that follows the lessons. */
  lesson: Lesson | null; menu: { name: string; part: string; title: string }[]; free_play: string;
}
/** See leadersim/_play/course.py. */
export interface Lesson {
  prompt: string; choices: Record<string, string>; answer: string; action: string; watch: string; notice: string;
  code: { path: string; text: string }[]; harm: string; offers_fencing: boolean; before: Setup; after: Setup;
}
export type Severity = 'unsafe' | 'error' | 'inconclusive' | 'warning' | 'note' | 'detail';
/** What `leadersim run` says about a run. A row of `figures` without a label continues the one above it. */
export interface Answer {
  status: string; label: string; text: string;
  figures: [label: string, text: string][];
  findings: { code: string; severity: Severity; text: string }[];
}
export interface RunView extends Drawing { answer: Answer; outcome: Outcome }
/** The serious findings of a run, the most severe first, and its stale writes, split brain and downtime (in seconds) as numbers and as text. */
export interface Outcome { findings: { code: string; severity: Severity; title: string }[]; values: number[]; texts: string[] }
/** The table that compares protocols. Each row has a run to watch, whose `setup` names its example and its protocol. */
export interface ComparisonTable { columns: string[]; rows: { cells: string[]; setup: Setup }[]; notes: string[] }
export interface Calls {
  start: () => Start;
  draw: (setup: Setup) => RunView;
  glance: (setup: Setup) => Outcome;
  compare: (count: number) => ComparisonTable | null;
  look: (setup: Setup, from: number, to: number) => CloseUp;
  watch: (setup: Setup, at: number) => Animation;
  copy: (setup: Setup) => string;
}

/** Return the CSS class for the most severe of some findings: red for harm, amber for a doubt or a warning. */
export function tone(findings: { severity: Severity }[]): string {
  const has = (...severities: Severity[]) => findings.some(({ severity }) => severities.includes(severity));
  if (has('unsafe', 'error')) return 'anomaly';
  return has('inconclusive', 'warning') ? 'warning' : '';
}

/** The faults that the user can add: button label, label on a lane, initial duration in seconds, and icon path. A link is cut by a click on it, and has no button. */
export const TOOLS: Record<string, { label: string; past: string; length: number; icon: string }> = {
  partition: { label: 'Partition', past: 'partitioned', length: 15, icon: 'M1.5 8h4.5M10 8h4.5M6.5 4l3 8' },
  pause: { label: 'Pause', past: 'paused', length: 15, icon: 'M5.5 3.5v9M10.5 3.5v9' },
  crash: { label: 'Crash', past: 'crashed', length: 8, icon: 'M4 4l8 8M12 4l-8 8' },
  drift: { label: 'Slow clock', past: 'slow clock', length: 25, icon: 'M8 2.5a5.5 5.5 0 1 0 .01 0M8 5v3.2l2 1.3' },
  cut: { label: 'Cut', past: 'link cut', length: 15, icon: '' },
};

const round = (s: number | null) => (s === null ? '' : +s.toFixed(3));

/** Encode a setup, as in `scenario=leader-crash&protocol=raft&seed=7&fence=on&raft.heartbeat_interval=0.1&partition=leader,n2@12:18` (at 12 s, for 18 s). */
export function toAddress(name: string, setup: Setup): string {
  const faults = setup.faults.map((fault) => `${fault.of ?? fault.kind}=${(fault.who ?? []).map(encodeURIComponent).join(',')}@${round(fault.at)}:${round(fault.for)}`);
  const fence = setup.fenced === null ? [] : [`fence=${setup.fenced ? 'on' : 'off'}`];
  const timeouts = Object.entries(setup.timeouts).flatMap(([protocol, changed]) => Object.entries(changed).map(([name, values]) => `${protocol}.${name}=${values}`));
  return [`scenario=${name}`, ...(setup.row ? [`row=${setup.row}`] : []), `protocol=${setup.protocol}`, `seed=${setup.seed}`, ...fence, ...timeouts, ...faults].join('&');
}

/** Return whether two setups differ at most in their seeds. */
export const isSame = (one: Setup, other: Setup) => toAddress('', { ...one, seed: other.seed }) === toAddress('', other);

/** Decode a setup; the default is the first of the lesson, or else the file's own. */
export function fromAddress(text: string, start: Start): Setup {
  const parameters = new URLSearchParams(text), seed = parameters.get('seed');
  const own = start.rows.find(({ setup }) => setup.row === parameters.get('row'))?.setup ?? start.setup;
  if (!seed) return start.lesson?.before ?? own;
  const faults: FaultSetup[] = [];
  for (const [key, value] of parameters) {
    const [, who, at, length] = /^([^@]*)@([\d.]*):([\d.]*)$/.exec(value) ?? [];
    const fault = own.faults[Number(key || NaN)] ?? (key in TOOLS ? { of: null, kind: key, moves: true } : null);
    if (fault && who !== undefined) faults.push({ ...fault, who: who ? who.split(',') : null, at: at ? +at : null, for: length ? +length : null });
  }
  const timeouts: Setup['timeouts'] = {};
  for (const [protocol, offered] of Object.entries(start.timeouts)) {
    for (const { name, values } of offered) {
      const given = parameters.get(`${protocol}.${name}`)?.split(',').map(Number);
      if (given?.length === values.length) (timeouts[protocol] ??= {})[name] = given;
    }
  }
  const protocol = parameters.get('protocol') ?? '';
  return {
    protocol: protocol in start.protocols ? protocol : own.protocol, seed: Math.max(0, parseInt(seed)) || 0, faults, timeouts,
    row: own.row, fenced: own.fenced === null ? null : parameters.has('fence') ? parameters.get('fence') === 'on' : own.fenced,
  };
}
