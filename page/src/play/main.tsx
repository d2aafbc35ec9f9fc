import { render } from 'preact';
import { Failure } from './Messages';
import { Page } from './Page';
import { takeToken } from './engine';
import { followAddress, reconnect } from './navigation';
import { rerun } from './runs';
import { now, subscribe } from './state';

const root = document.getElementById('page')!;
const REMEDIES = { file: 'Fix the file and reload this page.', link: <a href="#">Go to the start page</a>, server: '' };
subscribe(() => {
  const state = now(), { failure } = state;
  void rerun();
  if (failure) render(<main><Failure title="This scenario cannot be opened." error={failure.text}>{REMEDIES[failure.culprit]}</Failure></main>, root);
  else if (state.setup) render(<Page state={state} />, root);
});
takeToken();
// This event follows a load, but also the revival of a page that the browser had put aside, whose work may be outdated.
addEventListener('pageshow', () => void followAddress(history.state?.isServed === true));
addEventListener('popstate', () => void (takeToken() && !location.hash ? reconnect() : followAddress(false)));
