// The stop button, and the bar that shows the stops in force, the robots' motion and the state of a request.

import { ApiError, access, change, mayChange, v1, watchAccess, whyReadOnly } from './api.js';
import { byId, chip, update } from './elements.js';
import { clock } from './format.js';
import { prose, stopOrigins } from './prose.js';
import { collection, connected, now, watch } from './store.js';

const NOTE = byId('stop-note').textContent;

// The stops that the user has seen. Only these are released, so a later stop still holds.
let stops = [];
// The state of the last request. With `endsWithStop`, the report of a new stop replaces it.
let result = null;
let requests = 0;

// Returns the present motion of the robots during a stop, which is the same in every browser.
function motion() {
  if (!stops.length) return null;
  if (!connected) return { tone: 'unknown', title: 'Motion unknown', text: 'No connection to the dashboard.' };
  const moving = collection('swarm').get('').not_at_rest;
  if (!moving.length) return { tone: 'good', title: 'All robots at rest', text: '' };
  const byState = new Map();
  for (const { robot, state, why } of moving) {
    const words = why ? `${state} (${why})` : state;
    byState.set(words, [...byState.get(words) ?? [], robot]);
  }
  const text = [...byState].map(([words, robots]) => `${robots.join(', ')} ${words}`).join('; ');
  return { tone: 'bad', title: 'Not all at rest', text };
}

function draw() {
  const focused = byId('stopping').contains(document.activeElement) && document.activeElement;
  byId('stop').disabled = access.read_only;
  update(byId('stop-note'), access.read_only ? `No safety function. ${whyReadOnly()}` : NOTE);
  byId('stopping').hidden = !stops.length && !result;
  update(byId('stops'), stops.length > 0 && `${connected ? 'Stop in force' : 'Last known stop'}, ${stopOrigins(stops)}`);
  byId('stops').title = stops.join(', ');
  update(byId('motion'), [result, motion()].map((each) => each && [chip(each.title, each.tone), ' ', prose(each.text), ' ']));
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

// The response is soon out of date, so it is shown only until the robots report its stop.
function describeStop({ stops: made }) {
  if (made.length && made.every((stop) => stops.includes(stop))) return null;
  return { tone: 'unknown', title: 'Stop sent', text: `at ${clock(now())}; robots may still be moving.`, endsWithStop: true };
}

function release() {
  const origins = stopOrigins(stops);
  return send('Release', { path: v1('fleet/stop/release'), body: { stops, all: true } },
    () => ({ tone: 'good', title: 'Released', text: `at ${clock(now())}: the stop ${origins}`, endsWithStop: true }));
}

function followStops() {
  const before = stops;
  stops = collection('swarm').get('')?.stops ?? [];
  const added = stops.some((stop) => !before.includes(stop));
  if (added && result?.endsWithStop) result = null;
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
