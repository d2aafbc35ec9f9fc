// The main timeouts of the selected protocol. Each protocol keeps its own changes.
import { useLayoutEffect, useRef } from 'preact/hooks';
import type { Setup, Timeout } from './setup';
import { change, findValid, inTurn, now } from './state';

type Changed = Record<string, number[]>;

/** Return the name of a timeout in words, its unit, and the number of those in a second. */
function describe({ name, seconds, values }: Timeout) {
  const isShort = seconds && values[0] < 1;
  return { label: name.replace('_milliseconds', '').replaceAll('_', ' '), unit: isShort ? 'ms' : seconds ? 's' : '', scale: isShort ? 1000 : 1 };
}

/** Return a protocol's most important timeout for its tab, such as "election timeout 150–300 ms". */
export function describeTimeout([main]: Timeout[], changed: Changed = {}): string {
  if (!main) return '';
  const values = changed[main.name] ?? main.values, { label, unit, scale } = describe({ ...main, values });
  return `${label} ${values.map((value) => +(value * scale).toPrecision(5)).join('–')}\u00a0${unit}`;
}

/** Return the values with one of them replaced. If one end of a range passes the other, that follows in proportion. */
function replace(values: number[], end: number, value: number): number[] {
  const replaced = values.map((old, i) => (i === end ? value : old));
  const isCrossed = replaced[0] > replaced.at(-1)!;
  return isCrossed ? values.map((old, i) => (i === end ? value : +(old * value / values[end]).toPrecision(3))) : replaced;
}

/** Set a timeout, or one end of its range. If the main timeout no longer suits the others, they are scaled with it, as `timeout:` does in a file. */
async function edit(protocol: string, offered: Timeout[], edited: Timeout, end: number, value: number) {
  const { timeouts } = now().setup, read = ({ name, values }: Timeout) => timeouts[protocol]?.[name] ?? values;
  const withFactor = (factor: number) => {
    const changed: Changed = {};
    for (const timeout of offered) {
      let values = read(timeout);
      if (timeout === edited) values = replace(values, end, value);
      else if (timeout.seconds && factor !== 1) values = values.map((old) => +(old * factor).toPrecision(3));
      if (values.join() !== timeout.values.join()) changed[timeout.name] = values;
    }
    return { timeouts: { ...timeouts, [protocol]: changed } };
  };
  const scaled = edited === offered[0] ? await findValid([withFactor(1), withFactor(value / read(edited)[end])]) : undefined;
  change(scaled ?? withFactor(1));
}

export function Timeouts({ offered, setup }: { offered: Timeout[]; setup: Setup }) {
  const { [setup.protocol]: changed = {}, ...others } = setup.timeouts;
  return (
    <div class="timeouts" role="group" aria-label="Timeouts">
      {offered.map((timeout) => {
        const { name, doc } = timeout, values = changed[name] ?? timeout.values, { label, unit, scale } = describe(timeout);
        return (
          <span key={setup.protocol + name} title={doc} class={name in changed ? 'changed' : ''}>
            <span>{label}</span>
            {values.map((value, end) => <>
              {end > 0 && 'to'}
              <NumberInput value={+(value * scale).toPrecision(5)} label={[label, values.length > 1 && (end ? 'maximum' : 'minimum'), unit && `in ${unit}`].filter(Boolean).join(' ')}
                enter={(entered) => inTurn('timeouts', () => edit(setup.protocol, offered, timeout, end, +(entered / scale).toPrecision(9)))} />
            </>)}
            <i>{unit}</i>
          </span>
        );
      })}
      {Object.keys(changed).length > 0 && <button class="link" onClick={() => inTurn('timeouts', () => change({ timeouts: others }))}>Reset</button>}
    </div>
  );
}

/** The input is not controlled, so that a redraw does not undo what is being typed. */
function NumberInput({ value, label, enter }: { value: number; label: string; enter: (value: number) => void }) {
  const ref = useRef<HTMLInputElement>(null), show = () => void (ref.current!.value = String(value));
  useLayoutEffect(show, [value]);
  return <input ref={ref} type="number" inputMode="decimal" min="0" step="any" aria-label={label}
    onChange={({ currentTarget: { valueAsNumber } }) => (Number.isFinite(valueAsNumber) ? enter(valueAsNumber) : show())} />;
}
