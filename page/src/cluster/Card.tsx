// One node at one time: its role, its term, its votes, its running timeout or lease, and for a store the writes that it took.
import { type Countdown, type Drawing, type Part, type Write, counted, hue, onHue } from '../drawing';
import { fitting, shortened, textWidth } from '../layout';
import type { Box } from './geometry';
import { type Recording, countdownAt, nameOf, partAt, timeLeft, valueAt, writerOf } from './recording';

/** What a card says. Each line is a list of wordings, of which the first that fits is shown. */
export interface NodeState {
  name: string; term: string; lines: string[][];
  role: Part[1]; condition: string; leadership: number;
  /** The share of its timeout or lease that is left. */
  left?: number;
  /** The writes that it has judged so far, if it is a store. */
  writes?: Write[];
}

export function stateOf(recording: Recording, node: string, at: number, showsLog: boolean): NodeState {
  const { drawing, animation } = recording, part = partAt(drawing, node, at);
  const isRecorded = animation.from <= at && at <= animation.to && animation.to > 0;
  const known = (what: Parameters<typeof valueAt>[2]) => (isRecorded ? valueAt(recording, node, what, at) : undefined);
  const condition = part?.[2] ?? String(valueAt(recording, node, 'condition', at) ?? '');
  const state: NodeState = { name: nameOf(node), term: '', lines: [], role: part?.[1] ?? 'follows', condition, leadership: part?.[3] ?? -1 };
  if (condition === 'down' || condition === 'not started') return { ...state, lines: [[condition]] };
  if (!part) {
    const isStore = drawing.resources.includes(node) || recording.writes.has(node);
    if (!isStore || !isRecorded) return { ...state, lines: [[condition || (isStore ? 'store' : 'client')]] };
    const writes = (recording.writes.get(node) ?? []).filter((write) => write[2] <= at);
    return { ...state, writes, lines: storeLines(recording, node, writes, at) };
  }
  const rate = Number(valueAt(recording, node, 'rate', at) ?? 1), committed = known('committed');
  const countdown = isRecorded ? countdownAt(recording, node, at) : undefined, left = countdown && timeLeft(recording, countdown, at);
  if (part[0] < drawing.contenders || !hasOneServer(drawing)) state.term = String(known('term') ?? '');
  state.lines = [roleLine(recording, part, rate), countdown ? countdownLine(countdown, left!, state.role === 'leads') : []];
  // The role is always that of the lanes. Votes only add to it.
  const vote = known('vote'), tally = String(known('tally') ?? '');
  if (vote && vote !== node && state.role === 'follows' && state.leadership < 0 && condition !== 'paused') state.lines[0] = [`voted for ${vote}`, 'has voted'];
  // If the timer's line no longer fits, its bar remains.
  if (tally && state.role === 'campaigns') state.lines.splice(1, 0, [tally, tally.replace(' of ', '/')]);
  if (showsLog && committed) state.lines.push([`${committed} committed`]);
  if (countdown) state.left = left! / longest(recording, countdown);
  return state;
}

/** A single server may elect itself, but that is of no interest. */
const hasOneServer = ({ nodes, contenders }: Drawing) => nodes.length === contenders + 1;

function roleLine({ drawing }: Recording, [lane, role, condition, leadership]: Part, rate: number): string[] {
  const isServer = lane >= drawing.contenders, hasServers = drawing.nodes.length > drawing.contenders;
  let name = { leads: 'leader', follows: 'follower', campaigns: 'candidate', serves: 'lead server', none: '' }[role];
  if (isServer && (role === 'follows' || (role === 'serves' && hasOneServer(drawing)))) name = 'server';
  else if (role === 'follows' && hasServers && leadership < 0) name = 'standby';
  if (condition === 'paused') return [`${name}, paused`, 'paused'];
  let clock = rate < 1 ? 'slow' : 'fast';
  if (rate === 0) clock = 'frozen';
  return Math.abs(rate - 1) > 0.001 ? [`${name}, ${clock} clock`, `${clock} clock`] : [name];
}

function countdownLine([node, name, holder, , , length]: Countdown, left: number, leads: boolean): string[] {
  const time = length < 1e6 ? `${Math.ceil(left / 1e3)} ms` : `${(Math.ceil(left / 1e5) / 10).toFixed(1)} s`, text = left ? time : 'ran out';
  return holder && !(leads && holder === node) ? [`${holder}’s ${name} ${text}`, `${name} ${text}`, text] : [`${name} ${text}`, text];
}

const scales = new WeakMap<Recording, Map<string, number>>();

/** Return the length that fills the bar. It is the same for all nodes, so the shortest bar is the first to run out. */
function longest(recording: Recording, [, name]: Countdown): number {
  if (!scales.has(recording)) {
    const lengths = new Map<string, number>();
    for (const [, each, , , , length] of recording.animation.countdowns) lengths.set(each, Math.max(length, lengths.get(each) ?? 0));
    scales.set(recording, lengths);
  }
  return scales.get(recording)!.get(name)!;
}

function storeLines({ drawing }: Recording, node: string, writes: Write[], at: number): string[][] {
  const last = writes.at(-1), stale = writes.filter((write) => write[5]).length, rejected = writes.filter((write) => !write[4]).length;
  const verb = last?.[4] ? 'accepted' : 'rejected', lines = [last ? [`${verb} from ${last[1]}`, `${verb}: ${last[1]}`, verb] : ['no write yet']];
  // A read also brings the store a token. A subscriber has only writes.
  const seen = drawing.owners.findLast(([, from]) => from <= at);
  const token = node === drawing.resources[0] ? seen && drawing.tokens[seen[0]] : writes.findLast((write) => write[4])?.[3];
  if (stale) lines.push([counted(stale, 'stale write'), `${stale} stale`]);
  else if (drawing.tokens.length && token !== undefined) lines.push([`has seen token ${token}`, `saw token ${token}`, `token ${token}`]);
  else if (rejected) lines.push([`${rejected} rejected`]);
  return lines;
}

export const describe = ({ name, term, lines }: NodeState) => [name, lines[0][0], term, ...lines.slice(1).map(([text]) => text)].filter(Boolean).join(', ');

export const LINE = 14;
const PADDING = 7;

/** Return a name, or its end if it is wider than `room`. The names of replicas usually differ only there. */
function ending(name: string, room: number): string {
  const characters = [...name], endings = characters.map((_, i) => (i ? '…' : '') + characters.slice(i).join(''));
  return fitting(endings, room, 12) ?? '…';
}

export function Card({ box, state, recording }: { box: Box; state: NodeState; recording: Recording }) {
  const { name, term, role, condition, leadership, left, writes } = state;
  const x = box.x - box.w / 2, y = box.y - box.h / 2, room = box.w - 2 * PADDING, bottom = y + box.h;
  // A small card has room for the name only, and a short name leaves room for the term.
  const lines = state.lines.slice(0, Math.floor((box.h - 26) / LINE));
  const shownTerm = term && fitting([term, term.replace(/\d+(\d{3})$/, '…$1'), term.replace(/\D+/, '')], room - Math.min(textWidth(name, 12), room / 2) - 4);
  const isHarmed = writes?.some((write) => write[5]);
  return (
    <g class={`node is-${role} is-${condition.replace(' ', '-')} ${isHarmed ? 'is-harmed' : ''}`} style={{ '--hue': hue(leadership), '--on': onHue(leadership) }}>
      <rect class="body" x={x} y={y} width={box.w} height={box.h} rx="8" />
      <text class="name" x={x + PADDING} y={y + 17}>{ending(name, room - (shownTerm ? textWidth(shownTerm) + 4 : 0))}</text>
      {shownTerm && <text class="term" x={x + box.w - PADDING} y={y + 17} text-anchor="end">{shownTerm}</text>}
      {lines.map((wordings, i) => wordings.length > 0 &&
        <text class={`line line${i}`} x={x + PADDING} y={y + 17 + LINE * (i + 1)}>{fitting(wordings, room, 11, 400) ?? shortened(wordings.at(-1)!, room)}</text>)}
      {left !== undefined && <>
        <rect class="track" x={x + PADDING} y={bottom - 10} width={room} height="5" rx="2" />
        <rect class="left" x={x + PADDING} y={bottom - 10} width={room * left} height="5" rx="2" />
      </>}
      {writes?.slice(-Math.floor(room / 9)).map((write, i) => <WriteMark x={x + PADDING + 9 * i} y={bottom - 12} write={write} recording={recording} />)}
    </g>
  );
}

/** One of the latest writes: in the colour of its leader, red if it was stale, and a cross if it was rejected. */
function WriteMark({ x, y, write, recording }: { x: number; y: number; write: Write; recording: Recording }) {
  const [, , , , isAccepted, isStale] = write, leadership = writerOf(recording.drawing, write);
  if (!isAccepted) return <path class="rejected" d={`M${x} ${y}l7 7m0 -7l-7 7`} />;
  return <rect x={x} y={y} width="7" height="7" rx={isStale ? 3.5 : 1} fill={isStale ? 'var(--anomaly)' : hue(leadership)} />;
}
