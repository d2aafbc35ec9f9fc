// A fault under the hand: move it, stretch it, choose who is hit.
import type { ComponentChildren } from 'preact';
import type { Layout } from '../layout';
import { FixedSleeve, type Sleeve, frames } from '../Faults';
import { pressed } from '../Lanes';
import { TOOLS, type Picture, type Put, type Setup } from './setup';
import { leaderAt, now, put as change, putChosen, remove, set } from './state';

const SHORTEST = 0.5, FIRST = 0.3;
const clamp = (value: number, low: number, high: number) => Math.min(high, Math.max(low, value));

/** Where a fault of the setup is: as the run had it, or, while the hand is ahead of the run, as it will be. */
export function sleeves(picture: Picture, of: Setup, setup: Setup, put: Put): Sleeve[] {
  const known = of.faults.indexOf(put), place = known < 0 ? setup.faults.indexOf(put) : known;
  const hits = picture.faults.filter(([fault]) => fault === place).map(([, what, lanes, from, to]) => ({ what, lanes, from, to }));
  if (!put.moves) return hits;
  const from = put.at === null ? hits[0]?.from ?? 0 : put.at * 1e6;
  const to = put.for === null ? hits[0]?.to ?? picture.end : from + put.for * 1e6;
  const named = (put.who ?? ['']).map((name) => (name === 'leader' ? leaderAt(picture, from / 1e6) : picture.nodes.indexOf(name)));
  const lanes = named.every((lane) => lane >= 0) ? named : hits[0]?.lanes ?? [0];
  return [{ what: TOOLS[put.kind]?.done ?? hits[0]?.what ?? put.kind, lanes, from, to: Math.min(to, picture.end) }];
}

export function Hand({ g, all, one, put, picture, chosen }: { g: Layout; all: Sleeve[]; one: Sleeve; put: Put; picture: Picture; chosen: boolean }) {
  if (!put.moves) return <FixedSleeve g={g} all={all} one={one} />;
  const end = picture.end / 1e6, start = one.from / 1e6, length = (one.to - one.from) / 1e6;
  const names = one.lanes.map((lane) => picture.nodes[lane]);
  const said = `${names.join(', ')} ${one.what} from ${start.toFixed(1)} s for ${length.toFixed(1)} s`;
  const aims = put.who !== null, alone = one.lanes.length === 1;
  const moved = (at: number) => ({ at: clamp(at, FIRST, end - (put.for ?? SHORTEST)) });
  const ended = (to: number) => ({ at: start, for: clamp(to, SHORTEST, end - start) });

  const drag = (part: 'body' | 'start' | 'end') => (down: PointerEvent) => {
    if (down.button) return;
    down.preventDefault();
    down.stopPropagation();
    const svg = (down.currentTarget as SVGElement).ownerSVGElement!, box = svg.getBoundingClientRect();
    const grabbed = g.at(down.clientX - box.left) / 1e6;
    set({ chosen: put });
    svg.setPointerCapture(down.pointerId);
    const move = (e: PointerEvent) => {
      const by = g.at(e.clientX - box.left) / 1e6 - grabbed;
      // While it moves, a fault stays with its nodes, whoever leads; `rest` in state.ts gives it back its meaning.
      const who = aims ? { who: names } : {};
      if (part === 'end') putChosen({ ...who, ...ended(length + by) });
      else if (part === 'start') { const at = clamp(start + by, FIRST, start + length - SHORTEST); putChosen({ ...who, at, for: start + length - at }); }
      else { const lane = g.lane(e.clientY - box.top); putChosen({ ...moved(start + by), ...(aims && alone && lane >= 0 ? { who: [picture.nodes[lane]] } : who) }); }
    };
    const up = () => ['pointermove', 'pointerup', 'pointercancel'].forEach((name, i) => svg.removeEventListener(name, (i ? up : move) as EventListener));
    ['pointermove', 'pointerup', 'pointercancel'].forEach((name, i) => svg.addEventListener(name, (i ? up : move) as EventListener));
  };

  const key = (e: KeyboardEvent) => {
    const by = ({ ArrowLeft: -1, ArrowRight: 1 }[e.key] ?? 0) * (e.ctrlKey ? 0.1 : 1);
    const lane = one.lanes[0] + ({ ArrowUp: -1, ArrowDown: 1 }[e.key] ?? NaN);
    if (by) change(put, e.shiftKey && put.for !== null ? ended(length + by) : moved(start + by));
    else if (lane >= 0 && lane < picture.contenders && alone && aims) change(put, { at: start, who: [picture.nodes[lane]] });
    else if (e.key === 'Delete' || e.key === 'Backspace') remove(put);
    else return;
    e.preventDefault();
  };
  const without = (lane: number) => change(put, { who: names.filter((name) => name !== picture.nodes[lane]) });

  return (
    <g class={`fault ${chosen ? 'chosen' : ''}`}>
      <g role="slider" tabindex={0} aria-label={said} aria-valuetext={said} aria-valuenow={start} aria-valuemin={0} aria-valuemax={end}
        onKeyDown={key} onFocus={() => now().chosen !== put && set({ chosen: put })}>
        {frames(g, all, one, chosen ? 20 : 0).map(({ x, w, y, h, label, labelY }) => (
          <g key={y}>
            <rect class="sleeve" x={x} width={w} y={y} height={h} rx={Math.min(8, w / 2)} onPointerDown={drag('body')} />
            {label && <text x={x + 9} y={labelY}>{label}</text>}
            {(put.for === null ? [] : ['start', 'end'] as const).map((side) => {
              const at = side === 'start' ? x : x + w, middle = y + h / 2;
              return <g class="grip" key={side} onPointerDown={drag(side)}><rect class="reach" x={at - 9} width="18" y={y} height={h} /><rect class="bar" x={at - 2} width="4" y={middle - 8} height="16" rx="2" /></g>;
            })}
          </g>
        ))}
      </g>
      {chosen && put.kind === 'partition' && aims && g.rows.map((row, lane) => row.kind === 'node' && !one.lanes.includes(lane) && (
        <Join key={row.name} g={g} one={one} lane={lane} go={() => change(put, { at: start, who: [...names, row.name] })} />
      ))}
      {chosen && one.lanes.map((lane) => {
        const cx = g.x(one.to) - 12, cy = g.rows[lane].y + 11;
        return <Act key={lane} kind="remove" name={alone ? 'Remove' : `Leave ${picture.nodes[lane]} alone`} go={() => (alone ? remove(put) : without(lane))}>
          <circle class="reach" cx={cx} cy={cy} r="14" /><circle cx={cx} cy={cy} r="7" /><path d={`M${cx - 2.5} ${cy - 2.5}l5 5m0 -5l-5 5`} />
        </Act>;
      })}
    </g>
  );
}

/** A button on a chosen fault. It goes with what it does, so the fault gets the focus back. */
function Act({ kind, name, go, children }: { kind: string; name: string; go: () => void; children: ComponentChildren }) {
  const act = (e: Event) => {
    const fault = (e.currentTarget as Element).parentElement!.querySelector<SVGElement>('[role=slider]')!;
    go();
    requestAnimationFrame(() => fault.focus());
  };
  return (
    <g class={kind} role="button" tabindex={0} aria-label={name} onPointerDown={(e) => e.stopPropagation()} onClick={act} onKeyDown={pressed(act)}>
      <title>{name}</title>{children}
    </g>
  );
}

/** Another node that the chosen cut could cut off, too. */
function Join({ g, one, lane, go }: { g: Layout; one: Sleeve; lane: number; go: () => void }) {
  const row = g.rows[lane], x = g.x(one.from), w = g.x(one.to) - x, name = `Cut off ${row.name} too`;
  return (
    <Act kind="join" name={name} go={go}>
      <rect x={x} width={w} y={row.y + 3} height={row.height - 6} rx="8" />
      <text x={x + w / 2} y={row.y + 16} text-anchor="middle">{w > 110 ? name : '+'}</text>
    </Act>
  );
}

/** On an untouched picture: where a first fault would do something. */
export function Invitation({ g, picture, go }: { g: Layout; picture: Picture; go: (at: number, length: number) => void }) {
  const lane = picture.reigns.at(-1)?.[0];
  if (lane === undefined) return null;
  const row = g.rows[lane], x = g.x(picture.end * 0.2), w = g.x(picture.end * 0.5) - x;
  const act = () => go(picture.end * 0.2e-6, picture.end * 0.3e-6);
  return (
    <g class="invitation" role="button" tabindex={0} aria-label={`Cut ${row.name} off`} onClick={act} onKeyDown={pressed(act)}>
      <rect x={x} width={w} y={row.y + 2} height={row.height - 4} rx="8" />
      <text x={x + w / 2} y={row.y + 15} text-anchor="middle">{w > 130 ? `Cut ${row.name} off here` : 'Cut off'}</text>
    </g>
  );
}
