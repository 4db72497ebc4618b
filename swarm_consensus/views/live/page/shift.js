// The summary of the shift: tasks per hour, waits, the robots' time, and where they wait.

import { address } from './address.js';
import { get, poll } from './api.js';
import { facts, make, options, row, table, update } from './elements.js';
import { duration, percent } from './format.js';
import { page } from './router.js';
import { collection } from './store.js';

const SHARES = ['working', 'waiting', 'queueing', 'charging', 'idle', 'unavailable', 'unknown'];
const WAITS = { waiting: 'Waiting in traffic', queueing: 'Queueing for a charger' };

const time = (seconds) => new Date(1e3 * seconds).toTimeString().slice(0, 5);
const dated = (seconds) => `${new Date(1e3 * seconds).toDateString().slice(0, 3)} ${time(seconds)}`;
const card = (title, ...content) => make('section', [make('h3', title), content], 'card');

function styled(element, style) {
  Object.assign(element.style, style);
  return element;
}
const bar = (parts) => make('div', parts.map(([name, share]) => (
  styled(make('span', '', `shift-${name}`), { width: `${100 * share}%` }))), 'shift-bar');

function waitMap(places) {
  const floor = collection('floor').get('');
  if (!floor) return null;
  const [cos, sin] = [Math.cos(floor.yaw), Math.sin(floor.yaw)];
  const discs = places.map(([x, y, seconds], rank) => styled(make('span', rank < 5 ? `${rank + 1}` : '', '', { title: duration(seconds) }), {
    left: `${(100 * ((x - floor.x) * cos + (y - floor.y) * sin)) / floor.width}%`,
    bottom: `${(100 * ((y - floor.y) * cos - (x - floor.x) * sin)) / floor.height}%`,
    width: `${Math.max(rank < 5 ? 18 : 5, 32 * Math.sqrt(seconds / places[0][2]))}px`,
  })).reverse();
  const plan = make('img', '', '', { src: address(`/api/floor.png?${floor.id}`), alt: 'Floor plan' });
  return styled(make('div', [plan, discs], 'shift-map'), { maxWidth: `${(340 * floor.width) / floor.height}px` });
}

function cards({ start_s: start, end_s: end, total, per_hour: rate, robots, hours, waits, places }) {
  const most = Math.max(1, ...hours.map(([, done]) => done));
  const hourRow = ([at, done, unknown]) => row(at, [time(at), `${done}`, bar([['working', done / most]]), percent(unknown)]);
  const robotRow = ({ robot, done, shares }, index) => row(index, [robot, `${done}`,
    bar(shares.map((share, part) => [SHARES[part], share])), ...shares.map(percent)]);
  return [
    make('div', [
      card(`From ${dated(start)} to ${dated(end)} (your time)`, facts([
        ['Tasks', `${total.done} done, ${rate.toFixed(1)} per hour; ${total.failed} failed attempts`],
        ...waits.map(([name, count, seconds, longest]) => [WAITS[name],
          [duration(seconds), count > 0 && `; ${duration(seconds / count)} on average, at most ${duration(longest)}`]]),
      ]), table('Tasks by hour', ['Hour', 'Done', 'Compared', 'Time unknown'], hours.map(hourRow))),
      card('Where robots wait', places.length ? [waitMap(places), make('ol', places.slice(0, 5).map(([x, y, seconds, near]) => (
        make('li', `${duration(seconds)} at ${x}, ${y} ${near}`))))] : make('p', 'No wait in traffic is recorded.', 'empty')),
    ], 'shift-columns'),
    card('Time of each robot', table('Time of each robot',
      ['Robot', 'Done', 'Shares', ...SHARES.map((name) => [make('span', '', `shift-key shift-${name}`), name])], [...robots, total].map(robotRow))),
  ];
}

page('shift', 'Shift', (element) => {
  const [body, period] = [make('div', 'Loading…', 'stack'), make('select', '', '', { 'aria-label': 'Period' })];
  options(period, [8, 1, 4, 12, 24].map((hours) => [hours, `This hour and the ${hours} before`]));
  element.append(make('div', [make('div', [make('h2', 'Shift'), period], 'toolbar'), body], 'stack'));
  const show = (found) => update(body, found.notes.map((note) => make('p', note, 'notice warn')), found.total && cards(found));
  const start = () => poll(() => get(`/api/shift?hours=${period.value}`), 5000, show, (error) => show({ notes: [error.message] }));
  let stop = start();
  period.onchange = () => {
    stop();
    stop = start();
  };
  return () => stop();
});
