// Calls to the engine, which runs in the Python process that served the page or, on a static site, in a web worker.
import type { Calls } from './setup';

/** The static site's `index.html` names a worker; that of `leadersim play` does not. */
const { worker } = document.documentElement.dataset;
const send = worker ? inBrowser(worker) : inProcess;
/** More calls at once would delay the run on the screen: the worker takes them in turn, and a browser opens only six connections to a server. */
export const BACKGROUND_CALLS = worker ? 1 : 4;

/** The engine has answered, and rejects the scenario or the setup. */
export class Refusal extends Error {}
/** The server has stopped, or does not know this page. */
export class Unreachable extends Error {}

/** `source` is that of `Start`. If it is empty, the engine reads the file that it serves, or opens the course. */
export async function ask<Name extends keyof Calls>(call: Name, source: string, ...args: Parameters<Calls[Name]>): Promise<ReturnType<Calls[Name]>> {
  const reply = JSON.parse(await send(call, JSON.stringify([source, ...args])));
  if (reply?.error) throw new Refusal(reply.error);
  return reply;
}

/** Move the server's access token from the address to local storage. Return whether the address had one. */
export function takeToken(): boolean {
  const fragment = location.hash.slice(1), token = new URLSearchParams(fragment).get('token');
  if (!token) return false;
  localStorage.setItem('token', token);
  history.replaceState(history.state, '', '#' + fragment.split('&').filter((part) => !part.startsWith('token=')).join('&'));
  return true;
}

/** Call the local server. */
async function inProcess(call: string, body: string): Promise<string> {
  const answer = await fetch(call, { method: 'POST', headers: { 'X-Token': localStorage.getItem('token') ?? '' }, body }).catch(() => null);
  if (answer?.status === 403) throw new Unreachable('The server refused this page. Open the address that leadersim play printed, with its token.');
  if (!answer?.ok) throw new Unreachable('The server has stopped. Start it again with the same command, and paste its new address into this tab to keep your changes.');
  return answer.text();
}

/** Call the worker, which answers in the order of the calls. */
function inBrowser(address: string): typeof inProcess {
  const waiting: { done: (answer: string) => void; fail: (error: Error) => void }[] = [];
  const engine = new Worker(address, { type: 'module' });
  engine.onmessage = ({ data }) => waiting.shift()!.done(data);
  engine.onerror = ({ message }) => waiting.shift()?.fail(Error(`This browser cannot run Python: ${message || 'it is too old'}`));
  return (call, text) => new Promise((done, fail) => {
    waiting.push({ done, fail });
    engine.postMessage([call, text]);
  });
}
