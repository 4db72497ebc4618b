// The schedules with their next occurrences.

import { ApiError, get, mayChange, poll, post, whyReadOnly } from './api.js';
import { button, chip, make, row, table, update } from './elements.js';
import { link, page } from './router.js';

const HEADINGS = ['Schedule', 'When', 'Begins', 'Next (your time)', 'Last', 'Occurrences', 'Change'];

page('schedules', 'Schedules', (element) => {
  const [body, result] = [make('div', 'Loading…', 'stack'), make('output')];
  element.append(make('div', [make('h2', 'Schedules'), body, result], 'stack'));

  const control = (text, name) => button(text, async () => {
    result.textContent = 'Waiting for the robots.';
    try {
      const { status, reason } = await post(`/api/schedule/${text.toLowerCase()}`, { name });
      result.textContent = `${text} ${name}: ${status === 'DECIDED' ? 'accepted' : `${status}, ${reason}`}`;
    } catch (error) {
      if (!(error instanceof ApiError)) throw error;
      result.textContent = `${text} ${name}: not confirmed, ${error.message}`;
    }
  }, '', { disabled: !mayChange(), 'aria-label': `${text} ${name}` });

  const line = (each) => row(each.name, [each.name, each.when, each.action,
    each.paused ? chip('Paused', 'warn') : each.upcoming.map((at) => make('div', new Date(1e3 * at).toLocaleString(), 'nowrap')),
    [each.last && link(each.action.split(' ')[0], each.last), ' ', each.running && chip('Not ended', 'busy'), make('div', each.problem)],
    ['started', 'skipped', 'missed', 'failed', 'buffered'].filter((key) => each[key]).map((key) => `${+each[key]} ${key}`).join(', '),
    [control(each.paused ? 'Resume' : 'Pause', each.name), ' ', control('Trigger', each.name)]]);

  const show = ({ reason, schedules }) => update(body, reason && make('p', reason, 'notice warn'), schedules.length
    ? [table('Schedules', HEADINGS, schedules.map(line)), make('p', whyReadOnly(), 'muted')]
    : !reason && make('p', 'There are no schedules. Add one in swarm.yaml, or with "swarm schedules create".', 'muted'));
  return poll(() => get('/api/schedules'), 2000, show, (error) => show({ reason: error.message, schedules: [] }));
});
