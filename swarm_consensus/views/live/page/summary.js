// The first questions about a fleet: what needs a person, which orders wait, and what was done today.

import { get, poll } from './api.js';
import { byId, make, update } from './elements.js';
import { hasWork } from './features.js';
import { grouped } from './format.js';
import { prose } from './prose.js';
import { badge, link } from './router.js';
import { collection, connected, watch } from './store.js';

const TOTALS_MS = 15_000;
const CHECK_MS = 500;
const OTHER_ENDS = ['failed', 'expired', 'cancelled'];

const needs = new Map();
// The response of /api/history/totals, or {error}; null before the first.
let totals = null;
let totalsDueMs = 0;

/** Count the items of one kind that need a person, here and on the first tab. */
export function setNeeds(name, count, tone) {
  needs.set(name, { count, tone });
  badge(name, count, tone);
  draw();
}

const isInProcess = () => collection('swarm').get('')?.in_process;

/** Return a figure with its label. A count of null is unknown, which must not look like 0. */
function tile(key, label, count, { href, tone = '', atLeast = false }) {
  const figure = count == null ? '?' : [atLeast && make('small', 'at least '), grouped(count)];
  return make(href ? 'a' : 'div', [make('span', label), ' ', make('b', figure, count ? tone : '')], 'tile', { href, 'data-key': key });
}

// An in-process simulation has no event log, and its list of tasks forgets old ones.
function simulatedTotals({ tasks }) {
  const counts = ['done', ...OTHER_ENDS].map((end) => [end, tasks[end.toUpperCase()] ?? 0]);
  return { ...Object.fromEntries(counts), complete: false, notes: [] };
}

function otherEnds({ error, notes, complete, ...counts }, period) {
  if (error) return make('p', ['Today’s work is unknown: ', prose(error)]);
  const ends = OTHER_ENDS.filter((end) => counts[end] > 0).map((end) => `${grouped(counts[end])} ${end}`);
  return [
    ends.length > 0 && make('p', `Also ${period}: ${complete ? '' : 'at least '}${ends.join(', ')}.`, counts.failed || counts.expired ? 'warn' : ''),
    notes.map((note) => make('p', prose(note))),
  ];
}

function drawQueue(waiting, problem) {
  const orders = [...collection('queue')].sort(([, a], [, b]) => a.position - b.position);
  byId('queue').hidden = !orders.length;
  update(byId('queue'),
    make('h3', waiting == null ? 'Waiting orders, as last known' : 'Waiting orders'),
    problem && make('p', prose(problem), 'muted'),
    make('ul', orders.map(([task, { places, why }]) => make('li', [
      link('task', task), ` ${places.length > 1 ? places.join(' → ') : `at ${places[0]}`}`, why && make('div', prose(why), 'muted'),
    ], '', { 'data-key': task }))),
    waiting > orders.length && make('a', `${grouped(waiting - orders.length)} more`, '', { href: '#/tasks' }));
}

function draw() {
  const work = collection('work').get('') ?? { tasks: {} };
  const isHeard = connected && [...collection('robots').values()].some(({ heard }) => heard);
  const waiting = isHeard && work.robot && !work.problem ? work.tasks.OPEN ?? 0 : null;
  drawQueue(waiting, work.problem);
  byId('summary').hidden = !hasWork();
  const pending = [...needs.values()].filter(({ count }) => count > 0);
  const period = isInProcess() ? 'so far' : 'today';
  const known = isInProcess() ? simulatedTotals(work) : totals;
  const ended = connected ? known : null;
  update(byId('summary'),
    make('div', [
      tile('needs', 'Needs you', isHeard ? pending.reduce((sum, { count }) => sum + count, 0) : null,
        { tone: pending.some(({ tone }) => tone === 'bad') ? 'bad' : 'warn' }),
      tile('waiting', 'Waiting', waiting, { href: '#/tasks' }),
      tile('done', `Done ${period}`, ended?.done, { href: isInProcess() ? '#/tasks' : '#/history', atLeast: !ended?.complete }),
    ], 'tiles'),
    ended && otherEnds(ended, period));
}

// The request reads the event log, so it is rare, and is sent only while its result can be seen.
function loadTotals() {
  if (!connected || isInProcess() || !byId('summary').offsetParent || performance.now() < totalsDueMs) return null;
  totalsDueMs = performance.now() + TOTALS_MS;
  return get(`/api/history/totals?since=${new Date().setHours(0, 0, 0, 0) / 1e3}`);
}

function showTotals(result) {
  if (!result) return;
  totals = result;
  draw();
}

export function startSummary() {
  watch(['connection', 'swarm', 'robots', 'work', 'queue', 'fleet', 'locations'], draw);
  poll(loadTotals, CHECK_MS, showTotals, (error) => showTotals({ error: error.message }));
}
