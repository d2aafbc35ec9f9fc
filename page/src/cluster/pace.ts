// How the time of a run passes on the screen. A message takes milliseconds and a timeout seconds, so no single
// speed shows both. The playback therefore slows down while a new kind of message travels.
import type { Recording } from './recording';

/** The speeds to choose from, as simulated time per real time. */
export const SPEEDS = [1 / 1000, 1 / 300, 1 / 100, 1 / 30, 1 / 10, 1 / 4, 1 / 2, 1, 2, 4, 10, 30, 100];
/** How long a timeout and a message should take on the screen, in µs. */
const TIMEOUT = 3e6, FLIGHT = 0.8e6;

export function usualSpeed({ timeout }: Recording): number {
  const distance = (speed: number) => Math.abs(Math.log((speed * TIMEOUT) / timeout));
  return SPEEDS.reduce((best, speed) => (distance(speed) < distance(best) ? speed : best));
}

export function formatSpeed(speed: number): string {
  return speed < 1 ? `1/${+(1 / speed).toPrecision(2)}` : `${speed}×`;
}

/** A mapping between the time of the run and the time that its playback has taken, both in µs. */
export interface Pace { toScreen(at: number): number; toRun(screen: number): number; speedAt(at: number): number }

export function paceOf({ flights, latency }: Recording, speed: number, slowsDown: boolean): Pace {
  const slow = Math.min(speed, latency / FLIGHT), periods: [from: number, to: number][] = [];
  for (const { sent, arrived } of flights.filter(({ isNew }) => slowsDown && isNew)) {
    // A message that is delayed for seconds would take minutes, so only its arrival is slow.
    const from = Math.max(sent, arrived - 3 * latency);
    periods.push([from, arrived]);
  }
  const pieces = [{ at: 0, screen: 0, speed }];
  const add = (at: number, speed: number) => {
    const last = pieces.at(-1)!;
    pieces.push({ at, screen: last.screen + (at - last.at) / last.speed, speed });
  };
  for (const [from, to] of periods.sort((a, b) => a[0] - b[0])) {
    const until = pieces.at(-1)!.at;
    if (pieces.length > 1 && from <= until) pieces.pop();
    else add(from, slow);
    add(Math.max(to, until), speed);
  }
  const pieceAt = (at: number) => pieces.findLast((piece) => piece.at <= at) ?? pieces[0];
  return {
    toScreen: (at) => { const piece = pieceAt(at); return piece.screen + (at - piece.at) / piece.speed; },
    toRun: (screen) => { const piece = pieces.findLast((each) => each.screen <= screen) ?? pieces[0]; return piece.at + (screen - piece.screen) * piece.speed; },
    speedAt: (at) => pieceAt(at).speed,
  };
}
