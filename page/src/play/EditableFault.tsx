// A fault that the user can move, resize and retarget.
import type { ComponentChildren } from 'preact';
import { formatInstant } from '../drawing';
import { type Layout, textWidth } from '../layout';
import { FixedFault, type FaultSpan, frames, overlaps } from '../Faults';
import { onActivate } from '../Lanes';
import { add, editFault as change, editSelected, newFault, remove } from './faults';
import { TOOLS, type RunView, type FaultSetup, type Setup, deadline, leaderAt } from './setup';
import { now, set, step } from './state';

const SHORTEST = 0.5, FIRST = 0.3;
const isClient = (name: string) => [...now().view.clients, ...now().view.resources].includes(name);
const pick = (who: string[]) => ({ who, isPicked: true });
const clamp = (value: number, low: number, high: number) => Math.min(high, Math.max(low, value));

/** Return the spans of a fault. `view` is the run of the setup `of`; during a drag, `setup` is newer and takes precedence. */
export function spansOf(view: RunView, of: Setup, setup: Setup, fault: FaultSetup): FaultSpan[] {
  const index = of.faults.indexOf(fault), place = index < 0 ? setup.faults.indexOf(fault) : index;
  const hits = view.faults.filter(([number]) => number === place).map(([, what, , lanes, from, to]) => ({ what, lanes, from, to }));
  if (!fault.moves) return hits;
  // A fault that had to wait for a leader is drawn where it struck.
  const hasWaited = index >= 0 && hits.length > 0 && hits[0].from > Math.ceil((fault.at ?? 0) * 1e6);
  const from = fault.at === null || hasWaited ? hits[0]?.from ?? 0 : fault.at * 1e6;
  const to = fault.for === null ? hits[0]?.to ?? view.end : from + fault.for * 1e6;
  const named = (fault.who ?? ['']).filter((name) => !isClient(name)).map((name) => (name === 'leader' ? leaderAt(view, from / 1e6) : view.nodes.indexOf(name)));
  const lanes = named.length && named.every((lane) => lane >= 0) ? named : hits[0]?.lanes ?? [0];
  let what = TOOLS[fault.kind]?.past ?? hits[0]?.what ?? fault.kind;
  // The user's file may also speed up a clock.
  if (fault.kind === 'drift' && fault.of !== null && !now().start.lesson) what = hits[0]?.what ?? fault.kind;
  // A fault that hit no node still needs a frame by which to move it, but must not claim an effect.
  const missed = index >= 0 && !hits.length && named.includes(-1);
  if (missed) what = `${fault.who?.includes('leader') ? 'no leader' : 'no target'}: not ${what}`;
  const brief = missed ? 'missed' : Object.values(TOOLS).find(({ past }) => past === what)?.brief;
  return [{ what, brief, missed, lanes, from, to: Math.min(to, view.end) }];
}

export function EditableFault({ g, all, span, fault, view, selected }: { g: Layout; all: FaultSpan[]; span: FaultSpan; fault: FaultSetup; view: RunView; selected: boolean }) {
  if (!fault.moves) return <FixedFault g={g} all={all} span={span} />;
  const end = view.end / 1e6, last = deadline(view), start = span.from / 1e6, length = (span.to - span.from) / 1e6;
  // Clients and stores stay on their side of a partition when it is moved.
  const clients = (fault.who ?? []).filter(isClient);
  const names = [...span.lanes.map((lane) => view.nodes[lane]), ...clients];
  // A fault that had to wait for a leader is due earlier than it is drawn.
  const due = fault.at ?? start, hasWaited = due < start - 0.001;
  let description = `${names.join(', ')} ${span.what} from ${formatInstant(span.from, g.timeOfDay)} for ${length.toFixed(1)} s`;
  if (hasWaited) description += `, after waiting for a leader since ${formatInstant(due * 1e6, g.timeOfDay)}`;
  const hasTargets = fault.who !== null, alone = span.lanes.length === 1;
  // A fault keeps its length when it is moved, even if it then outlasts the scenario.
  const moved = (to: number) => ({ at: clamp(to, FIRST, last - SHORTEST) });
  const ended = (to: number) => ({ at: start, for: clamp(to, SHORTEST, end - start) });

  const drag = (part: 'body' | 'start' | 'end') => (down: PointerEvent) => {
    if (down.button) return;
    down.preventDefault();
    down.stopPropagation();
    const svg = (down.currentTarget as SVGElement).ownerSVGElement!, box = svg.getBoundingClientRect();
    const grabbed = g.at(down.clientX - box.left) / 1e6, grabbedLane = g.lane(down.clientY - box.top);
    set({ selected: fault });
    svg.setPointerCapture(down.pointerId);
    let hasMoved = false;
    const move = (e: PointerEvent) => {
      // A click only selects the fault, even if the pointer trembles.
      if (!hasMoved && Math.hypot(e.clientX - down.clientX, e.clientY - down.clientY) < 2) return;
      if (!hasMoved) step({});
      hasMoved = true;
      const by = g.at(e.clientX - box.left) / 1e6 - grabbed;
      if (part === 'end') editSelected(ended(length + by));
      else if (part === 'start') { const at = clamp(start + by, FIRST, Math.min(last, start + length) - SHORTEST); editSelected({ at, for: start + length - at }); }
      else {
        // Only a drag to another lane changes the target. `generalise` later replaces the leader's name with "leader".
        const lane = g.lane(e.clientY - box.top), isRetargeted = hasTargets && alone && lane >= 0 && lane !== grabbedLane;
        editSelected({ ...moved(start + by), ...(isRetargeted ? pick([view.nodes[lane], ...clients]) : { who: fault.who, isPicked: fault.isPicked }) });
      }
    };
    const up = () => ['pointermove', 'pointerup', 'pointercancel'].forEach((name, i) => svg.removeEventListener(name, (i ? up : move) as EventListener));
    ['pointermove', 'pointerup', 'pointercancel'].forEach((name, i) => svg.addEventListener(name, (i ? up : move) as EventListener));
  };

  const key = (e: KeyboardEvent) => {
    const by = ({ ArrowLeft: -1, ArrowRight: 1 }[e.key] ?? 0) * (e.ctrlKey ? 0.1 : 1);
    const lane = span.lanes[0] + ({ ArrowUp: -1, ArrowDown: 1 }[e.key] ?? NaN);
    if (by) change(fault, e.shiftKey && fault.for !== null ? { ...ended(length + by), at: due } : moved(due + by));
    else if (lane >= 0 && lane < view.contenders && alone && hasTargets) change(fault, { at: due, ...pick([view.nodes[lane], ...clients]) });
    else if (e.key === 'Delete' || e.key === 'Backspace') remove(fault);
    else return;
    e.preventDefault();
  };
  const without = (lane: number) => fault.kind === 'cut' ? remove(fault) : change(fault, pick(names.filter((name) => name !== view.nodes[lane])));

  return (
    <g class={`fault ${selected ? 'selected' : ''} ${span.missed ? 'missed' : ''}`}>
      <g role="slider" tabindex={0} aria-label={description} aria-valuetext={description} aria-valuenow={start} aria-valuemin={0} aria-valuemax={end}
        onKeyDown={key} onFocus={() => now().selected !== fault && set({ selected: fault })}>
        <title>{description}</title>
        {frames(g, all, span).map(({ x, w, y, h, label, labelY }, i) => (
          <g key={i}>
            {hasWaited && <path class="wait" d={`M${g.x(due * 1e6)} ${y + h - 9}v8m0 -4H${x}`} />}
            <rect class="frame" x={x} width={w} y={y} height={h} rx={Math.min(8, w / 2)} onPointerDown={drag('body')} />
            {label && <text x={x + 9} y={labelY}>{label}</text>}
            {(fault.for === null ? [] : ['start', 'end'] as const).map((side) => {
              const at = side === 'start' ? x : x + w, middle = y + h / 2;
              return <g class="grip" key={side} onPointerDown={drag(side)}><rect class="hit-area" x={at - 9} width="18" y={y} height={h} /><rect class="bar" x={at - 2} width="4" y={middle - 8} height="16" rx="2" /></g>;
            })}
          </g>
        ))}
      </g>
      {selected && fault.kind === 'partition' && hasTargets && g.rows.map((row, lane) => row.kind === 'node' && !span.lanes.includes(lane) && (
        <AddToPartition key={row.name} g={g} all={all} span={span} lane={lane} activate={() => change(fault, { at: due, ...pick([...names, row.name]) })} />
      ))}
      {selected && span.lanes.map((lane) => {
        const cx = g.x(span.to) - 12, cy = g.rows[lane].y + 11;
        return <FaultButton key={lane} kind="remove" name={alone ? 'Remove' : `Remove ${view.nodes[lane]} from this fault`} activate={() => (alone ? remove(fault) : without(lane))}>
          <circle class="hit-area" cx={cx} cy={cy} r="14" /><circle cx={cx} cy={cy} r="7" /><path d={`M${cx - 2.5} ${cy - 2.5}l5 5m0 -5l-5 5`} />
        </FaultButton>;
      })}
    </g>
  );
}

/** A button on the selected fault. Its action removes the button, so the focus returns to the fault. */
function FaultButton({ kind, name, activate, children }: { kind: string; name: string; activate: () => void; children: ComponentChildren }) {
  const act = (e: Event) => {
    const fault = (e.currentTarget as Element).parentElement!.querySelector<SVGElement>('[role=slider]')!;
    activate();
    requestAnimationFrame(() => fault.focus());
  };
  return (
    <g class={kind} role="button" tabindex={0} aria-label={name} onPointerDown={(e) => e.stopPropagation()} onClick={act} onKeyDown={onActivate(act)}>
      <title>{name}</title>{children}
    </g>
  );
}

/** A button that adds another node to the selected partition. */
function AddToPartition({ g, all, span, lane, activate }: { g: Layout; all: FaultSpan[]; span: FaultSpan; lane: number; activate: () => void }) {
  const row = g.rows[lane], x = g.x(span.from), w = g.x(span.to) - x, name = `Add ${row.name} to the partition`;
  const isFree = !all.some((other) => overlaps(other, { ...span, lanes: [lane] }));
  return (
    <FaultButton kind="join" name={name} activate={activate}>
      <rect x={x} width={w} y={row.y + 3} height={row.height - 6} rx="8" />
      {isFree && <text x={x + w / 2} y={row.y + 16} text-anchor="middle">{w > textWidth(name, 12) + 12 ? name : '+'}</text>}
    </FaultButton>
  );
}

/** If there are no faults yet, suggest partitioning the leader. */
export function Suggestion({ g, view }: { g: Layout; view: RunView }) {
  const lane = view.leaderships.at(-1)?.[0];
  if (lane === undefined) return null;
  const row = g.rows[lane], end = deadline(view), x = g.x(end * 0.2e6), w = g.x(end * 0.5e6) - x;
  const label = `Partition ${row.name} here`;
  const act = () => add(newFault('partition', end * 0.2, end * 0.3, ['leader']));
  return (
    <g class="suggestion" role="button" tabindex={0} aria-label={`Partition ${row.name}`} onClick={act} onKeyDown={onActivate(act)}>
      <rect x={x} width={w} y={row.y + 2} height={row.height - 4} rx="8" />
      <text x={x + w / 2} y={row.y + 15} text-anchor="middle">{w > textWidth(label, 12) + 12 ? label : 'Partition'}</text>
    </g>
  );
}
