// The list of past events, with its filters and pages.

import { get, poll } from './api.js';
import { button, chip, make, update } from './elements.js';
import { counted } from './format.js';
import { moment, noteList, toneOf } from './history_notes.js';
import { link } from './router.js';

const STREAMS = ['decisions', 'tasks', 'missions', 'objects', 'members', 'stops', 'work_record'];
// This list takes only the controls from the record of work.
const TITLES = { work_record: 'Controls' };
const REFRESH_MS = 5000;
// An older page does not change; it is read again only in case a robot could not be read.
const OLD_PAGE_REFRESH_MS = 60_000;
const TYPING_MS = 250;

/**
 * Fill `element` with the list. `showAt(seconds)` is called when the user picks an event's time.
 * Returns `{list({robot, until}), close()}`; `list` starts again at the first page.
 */
export function createEventList(element, showAt) {
  const stream = make('select', [make('option', 'All', '', { value: '' }),
    STREAMS.map((name) => make('option', TITLES[name] ?? name[0].toUpperCase() + name.slice(1), '', { value: name }))]);
  const search = make('input', '', '', { type: 'search', id: 'history-search' });
  stream.id = 'history-stream';
  const body = make('div', '', 'stack', { id: 'history-events' });
  element.append(make('div', [make('label', ['Kind', stream], 'field'),
    make('label', ['Search', search], 'field history-grow')], 'toolbar'), body);

  let scope = { robot: '', until: null };
  // The query of each page after the first; offsets are valid only for the robot that gave them.
  let pages = [];
  let stop;
  let typing;

  function load() {
    stop?.();
    const query = new URLSearchParams({
      robot: scope.robot, streams: stream.value, text: search.value.trim(),
      ...scope.until != null && { until: scope.until }, ...pages.at(-1),
    });
    const period = pages.length ? OLD_PAGE_REFRESH_MS : REFRESH_MS;
    stop = poll(() => get(`/api/history/events?${query}`), period, draw, (error) => update(body,
      make('p', `Events cannot be read: ${error.message}`, 'notice bad'),
      pages.length > 0 && button('Newest events', () => list({ until: null }))));
  }

  function list(changes = {}) {
    scope = { ...scope, ...changes };
    pages = [];
    load();
  }

  function turn(wanted) {
    pages = wanted;
    load();
  }

  function line({ stream: name, offset, time_s: time, summary }) {
    const text = moment(time);
    const title = summary.sheet ? link(summary.sheet, summary.id, summary.name) : summary.name;
    const status = summary.status.toLowerCase().replaceAll('_', ' ');
    return make('li', [
      button(text, () => showAt(time), 'quiet', { 'aria-label': `Show the map at ${text}` }),
      make('div', [make('span', `${name.slice(0, -1)} `, 'muted'), title, ' ',
        chip(status, toneOf(summary.status)), make('div', summary.text, 'muted')]),
    ], '', { 'data-key': `${name}:${offset}` });
  }

  function draw({ robot, events, older, searched_s: searched, notes }) {
    const before = Object.entries(older ?? {}).map((pair) => pair.join(':')).join(',');
    const back = searched == null ? '' : ` back to ${moment(searched)}`;
    const extent = older ? `${back}; older ones are on the next page` : '; no older ones were found';
    update(body,
      scope.until != null && make('p', [`Events up to ${moment(scope.until)} `,
        button('Newest events', () => list({ until: null }), 'quiet')], 'notice'),
      noteList(notes),
      events.length > 0 && make('ol', events.map(line), 'history-list'),
      make('div', [
        button('Newer', () => turn(pages.slice(0, -1)), '', { disabled: !pages.length }),
        button('Older', () => turn([...pages, { robot, before }]), '', { disabled: !older }),
        make('span', `Page ${pages.length + 1}: ${counted(events.length, 'event')} of ${robot}${extent}.`, 'muted'),
      ], 'toolbar', { 'data-key': 'pages' }));
  }

  stream.onchange = () => list();
  search.oninput = () => {
    clearTimeout(typing);
    typing = setTimeout(list, TYPING_MS);
  };
  return {
    list,
    close() {
      clearTimeout(typing);
      stop?.();
    },
  };
}
