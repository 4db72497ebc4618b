// The schedules with their next occurrences.

import { ApiError, change, get, mayChange, poll, v1, whyReadOnly } from './api.js';
import { button, chip, make, row, table, update } from './elements.js';
import { link, page } from './router.js';
import { missionField } from './work_actions.js';
import { changeButton, field, formDialog, nameField, placeField, placeOf } from './work_forms.js';

const HEADINGS = ['Schedule', 'When', 'Begins', 'Next (your time)', 'Last', 'Occurrences', 'Change'];

function definition({ daily, ...values }) {
  // In swarm.yaml, a bare number is in seconds, which a user of this form does not expect.
  if (/^[\d.]+$/.test(values.every)) throw new ApiError(`give the interval with a unit, such as ${values.every} min or ${values.every} s`, 400);
  const placeText = (place) => (typeof place === 'string' ? place : `${place.x}, ${place.y}`);
  const places = { at: placeText(placeOf(values.at)), to: placeText(placeOf(values.to)) };
  const given = Object.entries({ ...values, ...places }).filter(([, text]) => text);
  if (!daily) return Object.fromEntries(given);
  const [hour, minute] = daily.split(':').map(Number);
  const zone = Intl.DateTimeFormat().resolvedOptions().timeZone;
  return { ...Object.fromEntries(given), cron: `${minute} ${hour} * * *`, time_zone: zone };
}

const createSchedule = () => formDialog('Create a schedule', {
  fields: [
    nameField('Name', 'name'),
    make('div', [field('Every, such as 15 min', 'every'), field('Or daily at (your time)', 'daily', { type: 'time' })], 'work-pair'),
    placeField('A task at: location, or x, y in m', 'at'),
    placeField('Carry a load from there to (optional)', 'to'),
    missionField('Or a mission', 'mission'),
    field('Input of the mission as JSON (optional)', 'input'),
  ],
  submit: ['Create schedule', 'primary'],
  showsWarning: true,
  request: ({ name, ...values }) => ({ path: v1('schedules/{name}', { name }), body: { definition: definition(values) } }),
});

const deleteSchedule = (name) => formDialog(`Delete ${name}`, {
  fields: [make('p', 'The missions and tasks that it has begun go on.')],
  submit: ['Delete schedule', 'danger'],
  request: () => ({ method: 'DELETE', path: v1('schedules/{name}', { name }) }),
});

page('schedules', 'Schedules', (element) => {
  const [body, result] = [make('div', 'Loading…', 'stack'), make('output')];
  const title = make('div', [make('h2', 'Schedules'), button('Create a schedule', createSchedule, 'primary')], 'toolbar work-title');
  element.append(make('div', [title, body, result], 'stack work-cards'));

  const control = (text, name) => button(text, async () => {
    result.textContent = 'Waiting for the robots.';
    try {
      await change({ path: v1(`schedules/{name}/${text.toLowerCase()}`, { name }) });
      result.textContent = `${text} ${name}: accepted`;
    } catch (error) {
      if (!(error instanceof ApiError)) throw error;
      result.textContent = `${text} ${name}: not confirmed, ${error.message}`;
    }
  }, '', { disabled: !mayChange(), 'aria-label': `${text} ${name}` });

  const line = (each) => row(each.name, [each.name, each.when, each.action,
    each.paused ? chip('Paused', 'warn') : each.upcoming.map((at) => make('div', new Date(1e3 * at).toLocaleString(), 'nowrap')),
    [each.last && link(each.action.split(' ')[0], each.last), ' ', each.running && chip('Not ended', 'busy'), make('div', each.problem)],
    ['started', 'skipped', 'missed', 'failed', 'buffered'].filter((key) => each[key]).map((key) => `${+each[key]} ${key}`).join(', '),
    [control(each.paused ? 'Resume' : 'Pause', each.name), ' ', control('Trigger', each.name), ' ',
      !each.from_file && changeButton('Delete', () => deleteSchedule(each.name))]]);

  const show = ({ reason, schedules }) => update(body, reason && make('p', reason, 'notice warn'), schedules.length
    ? [table('Schedules', HEADINGS, schedules.map(line)), make('p', whyReadOnly(), 'muted')]
    : !reason && make('p', 'There are no schedules. Create one here, in swarm.yaml, or with "swarm schedules create".', 'muted'));
  return poll(() => get('/api/schedules'), 2000, show, (error) => show({ reason: error.message, schedules: [] }));
});
