// The summary of the shift: the ends of orders, waits, the robots' time, and where they wait.

import { address } from './address.js';
import { get, poll } from './api.js';
import { facts, make, options, row, table, update } from './elements.js';
import { duration, percent } from './format.js';
import { page } from './router.js';
import { collection } from './store.js';

// The order of the API, and that of the page.
const SHARES = ['working', 'waiting', 'queueing', 'charging', 'idle', 'unavailable', 'unknown'];
const SHOWN = ['working', 'person', 'waiting', 'queueing', 'charging', 'idle', 'unavailable', 'unknown'];
const TITLES = { person: 'waiting for a person', waiting: 'waiting in traffic' };
const WAITS = { waiting: 'Waiting in traffic', queueing: 'Queueing for a charger', person: 'Waiting for a person' };
const OTHER_ENDS = ['Failed', 'Cancelled', 'Expired'];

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

function cards({ start_s: start, end_s: end, total, per_hour: rate, robots, hours, orders_by_hour: hourOrders, waits, places }) {
  const most = Math.max(1, ...hours.map(([, done]) => done));
  // Without a record of work, the other ends are unknown.
  const ends = total.orders ? OTHER_ENDS : [];
  const counts = (orders) => ends.map((name) => `${orders[name.toLowerCase()]}`);
  const hourRow = ([at, done, unknown], index) => row(at,
    [time(at), `${done}`, ...counts(hourOrders[index]), bar([['working', done / most]]), percent(unknown)]);
  function robotRow({ robot, done, orders, shares, person }, index) {
    const named = Object.fromEntries(SHARES.map((name, at) => [name, shares[at]]));
    Object.assign(named, { person, unavailable: named.unavailable - person });
    const parts = SHOWN.map((name) => [name, named[name]]);
    return row(robot, [robot, `${done}`, ...counts(orders), bar(parts), ...parts.map(([, share]) => percent(share))]);
  }
  return [
    make('div', [
      card(`From ${dated(start)} to ${dated(end)} (your time)`, facts([
        ['Done', `${total.done}, or ${rate.toFixed(1)} per hour`],
        ['Not done', counts(total.orders).map((count, index) => `${count} ${ends[index].toLowerCase()}`).join(', ')],
        ['Failed attempts', `${total.failed}`],
        ...waits.map(([name, count, seconds, longest]) => [WAITS[name],
          [duration(seconds), count > 0 && `; ${duration(seconds / count)} on average, at most ${duration(longest)}`]]),
      ]), table('Orders by hour', ['Hour', 'Done', ...ends, 'Compared', 'Time unknown'], hours.map(hourRow))),
      card('Where robots wait', places.length ? [waitMap(places), make('ol', places.slice(0, 5).map(([x, y, seconds, near]) => (
        make('li', `${duration(seconds)} at ${x}, ${y} ${near}`))))] : make('p', 'No wait in traffic is recorded.', 'empty')),
    ], 'shift-columns'),
    card('Time of each robot', table('Time of each robot',
      ['Robot', 'Done', ...ends, 'Shares', ...SHOWN.map((name) => [make('span', '', `shift-key shift-${name}`), TITLES[name] ?? name])],
      [...robots, total].map(robotRow))),
  ];
}

page('shift', 'Shift', (element) => {
  const [body, period] = [make('div', 'Loading…', 'stack work-cards'), make('select', '', '', { 'aria-label': 'Period' })];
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
