// A dot plot of the same faults under 100 seeds. Each dot opens its run.
// The axis is stale writes if there are any, else split brain time if there is any, else the downtime.
import { ticks, useWidth } from '../layout';
import { SEED_COUNT } from './runs';
import { type Outcome, tone } from './setup';
import { change } from './state';

const DOT = 9, MAX_STACK = 12;
const LABELS = ['stale writes', 'split brain', 'downtime'];

export function Seeds({ runs, seed }: { runs: [seed: number, outcome: Outcome][]; seed: number }) {
  const [ref, width] = useWidth();
  const by = [0, 1].find((i) => runs.some(([, outcome]) => outcome.values[i] > 0)) ?? 2;
  const sorted = [...runs].sort((a, b) => a[1].values[by] - b[1].values[by] || a[0] - b[0]), max = sorted.at(-1)?.[1].values[by] ?? 0;
  const range = [...new Set([sorted[0], sorted.at(-1)].map((run) => run?.[1].texts[by]))].join(' to ');
  const all = runs.flatMap(([, outcome]) => outcome.findings), titles = new Map(all.map(({ code, title }) => [code, title]));
  const findings = [...titles].map(([code, title]) => `${title} in ${all.filter((other) => other.code === code).length}`).join(', ');
  const left = 8, high = Math.max(max, by ? 0.001 : 1), x = (value: number) => left + (value / high) * (width - left - 24);
  // When a column is full, further dots go in the next column towards the middle.
  const columns = new Map<number, number>();
  const dots = [...runs].sort((a, b) => a[0] - b[0]).map(([runSeed, outcome]) => {
    let column = Math.round(x(outcome.values[by]) / DOT);
    const aside = column * DOT > width / 2 ? -1 : 1;
    while ((columns.get(column) ?? 0) >= MAX_STACK) column += aside;
    const above = columns.get(column) ?? 0;
    columns.set(column, above + 1);
    return { runSeed, outcome, column, above };
  });
  const height = Math.max(1, ...columns.values()) * DOT + 8;
  const step = (e: KeyboardEvent) => {
    const to = sorted[sorted.findIndex(([runSeed]) => runSeed === seed) + ({ ArrowLeft: -1, ArrowRight: 1 }[e.key] ?? NaN)];
    if (!to) return;
    e.preventDefault();
    change({ seed: to[0] });
  };
  return (
    <section class="seeds" ref={ref}>
      <p aria-live="polite"><b>{runs.length < SEED_COUNT ? `${runs.length} of ${SEED_COUNT} seeds` : `${SEED_COUNT} seeds`}: </b>
        {findings && <><em class={tone(all)}>{findings}</em>; </>}{runs.length ? `${LABELS[by]} ${range} per run` : 'running'}.</p>
      {width > 0 && runs.length > 0 && (
        <svg width={width} height={height + 22} tabindex={0} role="group" aria-label={`Seed ${seed}; the arrow keys open the next run`} onKeyDown={step}>
          <path class="ground" d={`M${left - 4} ${height}H${width - 16}`} />
          {ticks(0, high, width < 560 ? 3 : 6).filter((v) => by || Number.isInteger(v)).map((v) => <text key={v} x={x(v)} y={height + 16} text-anchor={v ? 'middle' : 'start'}>{+v.toPrecision(6)}{by ? ' s' : ''}</text>)}
          {dots.map(({ runSeed, outcome, column, above }) => (
            <circle key={runSeed} role="button" tabindex={-1} aria-pressed={runSeed === seed} class={`${tone(outcome.findings)} ${runSeed === seed ? 'now' : ''}`} r="3.6" onClick={() => change({ seed: runSeed })}
              cx={column * DOT + 4} cy={height - 6 - above * DOT}><title>{`Seed ${runSeed}: ${LABELS[by]} ${outcome.texts[by]}`}</title></circle>
          ))}
        </svg>
      )}
    </section>
  );
}
