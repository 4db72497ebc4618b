// The stop button, and the bar that shows the stops in force and the result of the last request.

import { ApiError, access, change, mayChange, v1, watchAccess, whyReadOnly } from './api.js';
import { byId, chip, update } from './elements.js';
import { clock } from './format.js';
import { prose, stopOrigins } from './prose.js';
import { collection, connected, now, watch } from './store.js';

const NOTE = byId('stop-note').textContent;

// The stops that the user has seen. Only these are released, so a later stop still holds.
let stops = [];
// The state of the last request. `endsWith` is the event that makes it untrue: 'stop' or 'release'.
let result = null;
let requests = 0;

function draw() {
  const focused = byId('stopping').contains(document.activeElement) && document.activeElement;
  byId('stop').disabled = access.read_only;
  update(byId('stop-note'), access.read_only ? `No safety function. ${whyReadOnly()}` : NOTE);
  byId('stopping').hidden = !stops.length && !result;
  update(byId('stops'), stops.length > 0 && `${connected ? 'Stop in force' : 'Last known stop'}, ${stopOrigins(stops)}`);
  byId('stops').title = stops.join(', ');
  update(byId('motion'), result && [chip(result.title, result.tone), ' ', prose(result.text)]);
  byId('release').hidden = !stops.length;
  byId('release').disabled = access.read_only;
  byId('dismiss').hidden = stops.length > 0;
  // The focus must not move to the stop button, where a second key press would stop the robots.
  if (focused && !focused.offsetParent) byId('page').focus({ preventScroll: true });
}

function report(state) {
  result = state;
  draw();
}

async function send(name, request, describe) {
  const number = ++requests;
  if (!mayChange()) {
    report({ tone: 'bad', title: `${name} not sent`, text: 'Enter the token first.' });
    byId('token').focus();
    return;
  }
  report({ tone: 'busy', title: `${name} requested`, text: 'Waiting for the robots.' });
  let outcome;
  try {
    outcome = describe(await change(request));
  } catch (error) {
    if (!(error instanceof ApiError)) throw error;
    outcome = { tone: 'bad', title: `${name} not confirmed`, text: error.message };
  }
  if (number === requests) report(outcome);
}

function describeStop({ at_rest: atRest, not_at_rest: moving, motion }) {
  const time = `at ${clock(now())}`;
  const states = moving.map((robot) => `${robot} ${motion[robot] ?? 'NOT HEARD'}`).join(', ');
  return atRest
    ? { tone: 'good', title: 'All robots at rest', text: time, endsWith: 'release' }
    : { tone: 'bad', title: 'Not all at rest', text: `${time}: ${states}`, endsWith: 'release' };
}

function release() {
  const origins = stopOrigins(stops);
  return send('Release', { path: v1('fleet/stop/release'), body: { stops, all: true } },
    () => ({ tone: 'good', title: 'Released', text: `at ${clock(now())}: the stop ${origins}`, endsWith: 'stop' }));
}

function followStops() {
  const before = stops;
  stops = collection('swarm').get('')?.stops ?? [];
  const added = stops.some((stop) => !before.includes(stop));
  const ended = before.length > 0 && !stops.length;
  if ((added && result?.endsWith === 'stop') || (ended && result?.endsWith === 'release')) result = null;
  draw();
}

export function startStop() {
  // The button stays enabled without a connection: the request may still get through.
  byId('stop').onclick = () => send('Stop', { path: v1('fleet/stop', { person: true }) }, describeStop);
  byId('release').onclick = release;
  byId('dismiss').onclick = () => report(null);
  watchAccess(draw);
  watch(['swarm', 'connection'], followStops);
}
