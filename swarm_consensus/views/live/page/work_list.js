// The list of tasks or missions, with search, filters and pages. The dashboard serves one page at a time.

import { ApiError, get } from './api.js';
import { button, make, row, table, update } from './elements.js';
import { clock, counted, duration, grouped } from './format.js';
import { withStopNames } from './prose.js';
import { collection, connected, now, updatedAt } from './store.js';

const TICK_MS = 1000;
const TYPING_MS = 200;

const TIMES_NOTES = {
  tasks: "Times are on the dashboard's clock, or from the record of work for changes that it did not see.",
  missions: "Times are on the dashboard's clock, and known only for changes that it saw. History has the others.",
};

const summary = () => collection('work').get('');

/** Return the time between two Unix times; without an end, it stands still while the data is old. */
export function age(from, until) {
  if (from == null || (until == null && summary()?.problem)) return '-';
  return make('span', duration((until ?? (connected ? now() : updatedAt)) - from), 'nowrap');
}

/** Return the time of day, with the date if it is not today. */
export function time(seconds) {
  if (seconds == null) return '-';
  const date = new Date(1e3 * seconds);
  const today = date.toDateString() === new Date(1e3 * now()).toDateString();
  return today ? clock(seconds) : `${date.toLocaleDateString()} ${clock(seconds)}`;
}

/** Return the reason of work or of a control. A user may have written it, so it is not formatted. */
export const reasonText = ({ status, kind, reason }) => (status === 'CANCELLED' || kind === 'control' ? reason : withStopNames(reason));

export function sourceNotice() {
  const { robot, problem } = summary() ?? {};
  return problem && make('p', `This list from ${robot} may be incomplete or out of date: ${problem}`, 'notice warn');
}

/**
 * Fetch `path()` now, and at most once a second after the list `name` has changed or a fetch has failed.
 * `draw(result, error)` is also called each second, for ages. A failure keeps the last result.
 */
export function follow(name, path, draw) {
  let result = null;
  let error = '';
  let loaded = null;
  let requests = 0;
  let pending = false;
  const state = () => `${connected} ${summary()?.versions[name]} ${summary()?.robot} ${summary()?.problem}`;
  async function reload() {
    const request = ++requests;
    loaded = state();
    pending = true;
    const answer = await get(path()).catch((failure) => {
      if (failure instanceof ApiError) return failure;
      throw failure;
    });
    if (request !== requests) return;
    pending = false;
    const failed = answer instanceof ApiError;
    error = failed ? answer.message : '';
    if (!failed) result = answer;
    else if (answer.status === 404) result = null;
    if (failed ? answer.status !== 404 : answer.unplaced || (answer.line && answer.problem)) loaded = null;
    draw(result, error);
  }
  const timer = setInterval(() => {
    if (document.hidden) return;
    if (connected && !pending && loaded !== state()) reload();
    if (result) draw(result, error);
  }, TICK_MS);
  reload();
  return {
    reload,
    stop() {
      clearInterval(timer);
      requests += 1;
    },
  };
}

export function pager({ page, pages, first, items, matching }, noun, turn, [back, on] = ['Previous', 'Next']) {
  const range = `${grouped(first + 1)}–${grouped(first + items.length)}`;
  return make('div', [
    make('span', `${range} of ${grouped(matching)} ${noun}`, 'muted'),
    pages > 1 && [
      button(back, () => turn(page - 1), '', { disabled: page === 1 }),
      button(on, () => turn(page + 1), '', { disabled: page === pages }),
    ],
  ], 'toolbar work-pager');
}

/** Fill a page with a list and return its clean-up. `filters` are [text, statuses] pairs. */
export function listPage(element, { name, title, action, none, filters, headings, key, cells }) {
  // From the same response as the rows, so that the two always agree.
  let counts = null;
  const query = { search: '', status: '', page: 1 };
  const search = make('input', '', 'work-search', { type: 'search', placeholder: 'Search names, robots, reasons', 'aria-label': `Search ${name}` });
  const choices = make('div', '', 'toolbar', { role: 'group', 'aria-label': 'Filter by status' });
  const body = make('div', make('p', 'Loading…', 'muted'), 'stack');
  element.append(make('section', [
    make('div', [make('h2', title), action], 'toolbar work-title'),
    make('div', [search, choices], 'toolbar'),
    body,
  ], 'card stack work-list work-cards'));

  function change(fields) {
    Object.assign(query, { page: 1 }, fields);
    drawChoices();
    following.reload();
  }

  function drawChoices() {
    update(choices, [['All', []], ...filters].map(([text, statuses]) => {
      const count = counts && Object.entries(counts)
        .reduce((sum, [status, n]) => sum + (!statuses.length || statuses.includes(status) ? n : 0), 0);
      const status = statuses.join(',');
      return button(counts ? `${text} ${grouped(count)}` : text, () => change({ status }), '',
        { 'aria-pressed': String(query.status === status) });
    }));
  }

  function content(result, error) {
    if (result.items.length) {
      const stale = error || result.problem ? 'stale' : '';
      const rows = result.items.map(cells);
      // The last column has the details, which are often empty.
      const columns = rows.some((each) => each.at(-1).length) ? headings.length : -1;
      return [
        pager(result, result.matching < result.total ? `matches among ${grouped(result.total)}` : name, (page) => change({ page })),
        table(title, headings.slice(0, columns),
          result.items.map((item, at) => row(key(item), rows[at].slice(0, columns), stale))),
        make('p', TIMES_NOTES[name], 'muted'),
      ];
    }
    if (result.total) return make('p', `None of the ${grouped(result.total)} ${name} match.`, 'empty');
    if (result.problem) return null;
    return make('p', result.robot ? none : `No robot has reported its ${name} yet.`, 'empty');
  }

  const following = follow(name, () => `/api/${name}?${new URLSearchParams(query)}`, (result, error) => {
    counts = result?.robot ? result.counts : null;
    drawChoices();
    update(body, error && make('p', error, 'notice warn'), sourceNotice(),
      result?.unplaced > 0 && make('p', `The places of ${counted(result.unplaced, 'ended task')} are not read yet.`, 'notice warn'),
      result && content(result, error));
  });
  let typing;
  search.oninput = () => {
    clearTimeout(typing);
    typing = setTimeout(() => change({ search: search.value }), TYPING_MS);
  };
  drawChoices();
  return () => {
    clearTimeout(typing);
    following.stop();
  };
}
