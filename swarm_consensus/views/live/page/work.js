// Tasks and missions: their pages and sheets.

import { button, chip, facts, make, update } from './elements.js';
import { counted, duration } from './format.js';
import { withStopNames } from './prose.js';
import { detail, link, page } from './router.js';
import { collection, connected, now } from './store.js';
import { cancelling, confirmButton, resolveButton, signalButtons, signalPath, startMission } from './work_actions.js';
import { actionForm, addTaskButton, field, nameField, withJson } from './work_forms.js';
import { age, follow, listPage, pager, reasonText, sourceNotice, time } from './work_list.js';
import { timeline } from './work_timeline.js';

export { addTaskAt } from './work_forms.js';

// Text and tone by status.
const STATUSES = {
  OPEN: ['Waiting', ''],
  AWARDED: ['Assigned', 'busy'],
  STARTED: ['Running', 'busy'],
  STOPPING: ['Stopping', 'warn'],
  DONE: ['Done', 'good'],
  FAILED: ['Failed', 'bad'],
  CANCELLED: ['Cancelled', ''],
  EXPIRED: ['Expired', 'bad'],
  RUNNING: ['Running', 'busy'],
  COMPLETED: ['Completed', 'good'],
  NONDETERMINISTIC: ['Stuck: code differs', 'bad'],
};
const ENDED = ['DONE', 'FAILED', 'CANCELLED', 'EXPIRED', 'COMPLETED'];

const ended = (line) => ENDED.includes(line.status);
const spot = (name, [x, y]) => name || `${x.toFixed(1)}, ${y.toFixed(1)} m`;
const place = (task) => spot(task.location, task.place_m) + (task.to_m ? ` → ${spot(task.destination, task.to_m)}` : '');
const robotLinks = (names) => names.filter(Boolean).map((name, at) => [at ? ', ' : '', link('robot', name)]);
// A task that is open again still names the robots of its last attempt.
const taskRobots = (task) => [task.status === 'OPEN' && task.robots.length ? 'last: ' : '', robotLinks(task.robots)];
const failures = (task) => (task.failures ? counted(task.failures, 'failed attempt') : '');
const lines = (texts) => [...new Set(texts)].filter(Boolean).map((text) => make('div', text));

// The limits of a task are on the log's clock, which is exact only to about a second.
const minute = (seconds) => seconds != null && time(60 * Math.round(seconds / 60)).replace(/:00$/, '');

function status(line) {
  if (line.cancel_requested && line.status === 'RUNNING') return chip('Cancelling', 'warn');
  return chip(...STATUSES[line.status]);
}

const actions = (buttons) => make('div', buttons, 'toolbar work-actions');

function expected(task) {
  if (ended(task)) return '';
  const { done_s: done, unresolved } = collection('outlooks').get(task.task) ?? {};
  if (unresolved && task.status === 'OPEN') return 'unknown: its load waits';
  if (done == null || !connected) return 'unknown';
  const seconds = Math.max(1, done - now());
  return `in about ${seconds < 55 ? duration(5 * Math.ceil(seconds / 5)) : `${Math.round(seconds / 60)} min`}`;
}

const mayResolve = (task) => task.status === 'OPEN' && collection('outlooks').get(task.task)?.unresolved;

function awaited(mission) {
  const names = collection('signals').get(mission.mission)?.awaited ?? [];
  return names.length && !ended(mission) ? `it waits for the signal ${names.join(' or ')}` : '';
}

/** Return the time from the addition to the end, or until now. */
const total = (line) => (ended(line) && line.since_s == null ? '-' : age(line.added_s, ended(line) ? line.since_s : null));

page('tasks', 'Tasks', (element) => listPage(element, {
  name: 'tasks',
  title: 'Tasks',
  action: addTaskButton(),
  none: 'There are no tasks. Add one here, by a click on the map, or with "swarm tasks add".',
  filters: [
    ['Running', ['STARTED', 'AWARDED', 'STOPPING']],
    ['Waiting', ['OPEN']],
    ['Done', ['DONE']],
    ['Failed', ['FAILED', 'EXPIRED']],
    ['Cancelled', ['CANCELLED']],
  ],
  headings: ['Task', 'Status', 'Robots', 'Since', 'Total time', 'Expected', 'Place', 'Details'],
  key: (task) => task.task,
  cells: (task) => [link('task', task.task), status(task), taskRobots(task), time(task.since_s), total(task), expected(task),
    make('span', place(task), 'nowrap'),
    [...lines([task.priority ? `priority ${task.priority}` : '', task.load, withStopNames(task.why), reasonText(task), failures(task)]),
      confirmButton(task.task)].filter(Boolean)],
}));

page('missions', 'Missions', (element) => listPage(element, {
  name: 'missions',
  title: 'Missions',
  action: button('Start a mission', startMission, 'primary'),
  none: 'There are no missions. Start one here, or with "swarm missions begin".',
  filters: [
    ['Running', ['RUNNING']],
    ['Stuck', ['NONDETERMINISTIC']],
    ['Completed', ['COMPLETED']],
    ['Failed', ['FAILED']],
    ['Cancelled', ['CANCELLED']],
  ],
  headings: ['Mission', 'Status', 'Code', 'Worker', 'Since', 'Total time', 'Details'],
  key: (mission) => mission.mission,
  cells: (mission) => [link('mission', mission.mission), status(mission), mission.name, robotLinks([mission.worker]),
    time(mission.since_s), total(mission),
    [...lines([...mission.under_way, reasonText(mission), awaited(mission)]), ...signalButtons(mission.mission)]],
}));

function times(line) {
  const known = line.added_s != null || line.since_s != null;
  return [
    ['Added', line.added_s != null && time(line.added_s)],
    [ended(line) ? 'Ended' : 'Status since', line.since_s != null && time(line.since_s)],
    ['Total time', line.added_s != null && total(line)],
    ['Times', make('span', known ? "On the dashboard's clock" : 'Unknown: the dashboard did not see its changes', 'muted')],
  ];
}

/** Return the times of a task from the record of work, or else those that the dashboard saw. */
function taskTimes(task) {
  if (!task.ordered_at && !task.ended_at) return times(task);
  const [ordered, started, end] = [task.ordered_at, task.started_at, task.ended_at].map((text) => (text ? Date.parse(text) / 1e3 : null));
  const shown = (seconds) => seconds != null && [time(seconds), task.late && ' or earlier'].filter(Boolean);
  // The record may not have the end yet.
  const hasTotal = ordered != null && !task.late && (end != null || !ended(task));
  return [
    ['Asked by', [task.asked_by, task.through && `through ${task.through}`].filter(Boolean).join(' ')],
    ['Ordered', shown(ordered)],
    ['Started', shown(started)],
    ended(task) ? ['Ended', shown(end)] : ['Status since', task.since_s != null && time(task.since_s)],
    ['Total time', hasTotal && age(ordered, end)],
  ];
}

/**
 * Fill a sheet with what `path()` returns. `draw` and `drawBelow` return the content above and below the forms,
 * and `lineOf` the task or mission. The forms are shown while it has not ended; their results stay.
 */
function sheet(element, id, { list, path, lineOf, draw, drawBelow, forms }) {
  const body = make('div', make('p', 'Loading…', 'muted'), 'stack');
  const below = make('section');
  element.append(make('h2', id), make('div', [body, make('div', forms.map((form) => form.element)), below], 'stack'));
  const following = follow(list, path, (result, error) => {
    update(body, error && make('p', error, 'notice warn'), sourceNotice(), result && draw(result));
    update(below, result && drawBelow?.(result));
    for (const form of forms) form.offer(Boolean(result) && !ended(lineOf(result)));
  });
  return {
    reload: following.reload,
    close() {
      following.stop();
      for (const form of forms) form.close();
    },
  };
}

detail('task', (element, id) => sheet(element, id, {
  list: 'tasks',
  path: () => `/api/task?${new URLSearchParams({ name: id })}`,
  lineOf: (task) => task,
  draw: (task) => [facts([
    ['Status', status(task)],
    ['Expected', expected(task)],
    ['Robots', taskRobots(task)],
    ['Place', ended(task) && task.at ? [task.at, task.to].filter(Boolean).join(' → ') : place(task)],
    ['Priority', task.priority ? `${task.priority}` : ''],
    ['Earliest start', minute(task.opens_at)],
    ['Latest start', minute(task.closes_at)],
    ['Latest end', minute(task.deadline_at)],
    ['Load', task.load],
    [{ OPEN: 'Why it waits', STOPPING: 'Why it stops' }[task.status] ?? 'Why this robot', task.why],
    ['Reason', task.reason],
    ['Failures', failures(task)],
    ...taskTimes(task),
  ]), actions([confirmButton(id), mayResolve(task) && resolveButton(id)])],
  forms: [actionForm({
    title: 'Cancel this task',
    fields: [field('Reason (optional)', 'reason')],
    submit: ['Cancel task', 'danger'],
    request: cancelling('task', id),
    done: 'The cancellation is recorded. The task ends when its robots have stopped, '
      + 'unless one has its load: then it waits until you say where the load is.',
  })],
}).close);

detail('mission', (element, id) => {
  let stepPage = 1;
  const turn = (number) => {
    stepPage = number;
    shown.reload();
  };
  const shown = sheet(element, id, {
    list: 'missions',
    path: () => `/api/mission?${new URLSearchParams({ name: id, page: stepPage })}`,
    lineOf: (result) => result.line,
    draw: ({ line, result }) => [facts([
      ['Status', status(line)],
      ['Code', line.name],
      ['Worker', robotLinks([line.worker])],
      ['Part of', line.parent && link('mission', line.parent)],
      ['Run', line.run > 1 && `${line.run}; earlier runs are not kept`],
      ['In progress', lines(line.under_way)],
      ['Reason', lines([reasonText(line), awaited(line)])],
      ['Result', result != null && make('code', JSON.stringify(result))],
      ...times(line),
    ]), actions(signalButtons(id))],
    drawBelow: (history) => [
      make('h3', 'Timeline'),
      history.problem ? make('p', `The history is unavailable: ${history.problem}`, 'notice warn') : [
        history.pages > 1 && pager(history, 'steps, counted from the newest', turn, ['Newer', 'Older']),
        timeline(history, ended(history.line)),
      ],
    ],
    forms: [
      actionForm({
        title: 'Send a signal',
        fields: [nameField('Signal', 'name'), field('Payload as JSON (optional)', 'payload')],
        submit: ['Send signal', 'primary'],
        request: ({ name, payload }) => ({ path: signalPath(id, name), body: withJson({}, 'payload', payload) }),
        done: 'The signal is recorded.',
      }),
      actionForm({
        title: 'Cancel this mission',
        fields: [field('Reason (optional)', 'reason')],
        submit: ['Cancel mission', 'danger'],
        request: cancelling('mission', id),
        done: 'The request is recorded. The mission ends when its code has cleaned up.',
      }),
    ],
  });
  return shown.close;
});
