// Forms that change tasks and missions, and the dialog that adds a task.

import { ApiError, mayChange, post, watchAccess, whyReadOnly } from './api.js';
import { button, make } from './elements.js';
import { byName } from './format.js';
import { open } from './router.js';
import { collection } from './store.js';

// crypto.randomUUID is missing on a page without TLS.
export const randomHex = (bytes) => [...crypto.getRandomValues(new Uint8Array(bytes))]
  .map((byte) => byte.toString(16).padStart(2, '0')).join('');

export function field(label, name, attributes = {}) {
  return make('label', [label, make('input', '', '', { name, autocomplete: 'off', ...attributes })], 'field');
}

export function checkbox(text, name, attributes = {}) {
  return make('label', [make('input', '', '', { type: 'checkbox', name, ...attributes }), ` ${text}`]);
}

/** Return a field with a list of [value, text] options. */
export function choice(label, name, pairs, attributes = {}) {
  const items = pairs.map(([value, text]) => make('option', text, '', { value }));
  return make('label', [label, make('select', items, '', { name, ...attributes })], 'field');
}

/** Return a text field that suggests values. */
export function suggesting(label, name, values, attributes = {}) {
  const list = `suggested-${name}`;
  const items = [...values].map((value) => make('option', '', '', { value }));
  return [field(label, name, { list, ...attributes }), make('datalist', items, '', { id: list })];
}

export const placeField = (label, name, attributes) => suggesting(label, name, collection('locations').keys(), attributes);

/** Return the [text, tone] of the swarm's response, or of an `ApiError`. */
function outcome(answer, done) {
  const retry = 'Sending it again unchanged is safe: it is applied at most once.';
  if (answer instanceof ApiError) {
    // Only a 4xx status proves that no robot got the request.
    const rejected = answer.status >= 400 && answer.status < 500;
    return rejected ? [`Not sent: ${answer.message}`, 'bad'] : [`Outcome unknown: ${answer.message}. ${retry}`, 'unknown'];
  }
  if (answer.status === 'DECIDED') return answer.reason ? [`${done} But ${answer.reason}.`, 'warn'] : [done, 'good'];
  if (answer.status === 'REFUSED') return [`Refused: ${answer.reason}`, 'bad'];
  if (answer.status === 'NO_QUORUM') return [`No quorum: ${answer.reason}. ${retry}`, 'warn'];
  return [`Outcome unknown: ${answer.reason}. ${retry}`, 'unknown'];
}

/**
 * Return a form that posts `body(values)`: its `element`, `offer(shown)` and `close()`.
 * With a `title`, it is collapsed below that text.
 * A request keeps its id until the swarm has applied or refused it, so that a retry is applied once.
 */
export function actionForm({ path, title, fields, submit: [text, className], more, body, done, onDone }) {
  const send = make('button', text, className, { type: 'submit' });
  const why = make('p', '', 'muted');
  const inputs = make('div', [fields, make('div', [send, more], 'toolbar'), why], 'stack');
  const controls = title ? make('details', [make('summary', title), inputs]) : inputs;
  controls.hidden = true;
  const result = make('output');
  const form = make('form', [controls, result], 'work-form', { 'aria-label': text });
  const ids = new Map();
  let busy = false;
  const show = (message, tone) => result.replaceChildren(make('span', message, `notice ${tone}`));
  form.onsubmit = async (event) => {
    event.preventDefault();
    if (busy) return;
    const request = body(Object.fromEntries(new FormData(form)));
    const key = JSON.stringify(request);
    if (!ids.has(key)) ids.set(key, randomHex(16));
    busy = true;
    show('Sending…', 'busy');
    const answer = await post(path, { ...request, request_id: ids.get(key) }).catch((error) => {
      if (error instanceof ApiError) return error;
      throw error;
    });
    busy = false;
    if (answer.status === 'DECIDED' || answer.status === 'REFUSED') ids.delete(key);
    show(...outcome(answer, done));
    result.scrollIntoView({ block: 'nearest' });
    if (answer.status !== 'DECIDED') return;
    // A second click must not send a signal twice.
    form.reset();
    onDone?.(request, answer);
  };
  const close = watchAccess(() => {
    send.disabled = !mayChange();
    why.textContent = whyReadOnly();
    why.hidden = mayChange();
  });
  return { element: form, offer: (shown) => { controls.hidden = !shown; }, close };
}

/** Show an `actionForm` in a dialog, which closes once the swarm has applied the request.
 * With `showsWarning`, it stays open if the response has a warning. */
export function formDialog(title, { onDone, showsWarning, ...settings }) {
  const form = actionForm({
    done: 'Done.',
    ...settings,
    more: button(settings.dismiss ?? 'Cancel', () => dialog.close()),
    onDone(request, answer) {
      if (showsWarning && answer.reason) {
        form.offer(false);
        dialog.append(button('Close', () => dialog.close()));
      } else {
        dialog.close();
      }
      onDone?.(request);
    },
  });
  const dialog = make('dialog', [make('h2', title), form.element], 'work-dialog', { 'aria-label': title });
  dialog.onclose = () => {
    form.close();
    dialog.remove();
  };
  dialog.onkeydown = (event) => {
    if (event.key !== 'Escape') return;
    event.preventDefault();
    dialog.close();
  };
  document.querySelector('.work-dialog')?.close();
  form.offer(true);
  document.body.append(dialog);
  // A modal dialog would make the stop button unreachable.
  dialog.show();
  dialog.querySelector('input')?.select();
  return form.element;
}

/** Send a request at once. Its dialog stays only with a warning, or with a failure and a button to retry. */
export function sendNow(title, path, request) {
  formDialog(title, { path, fields: [], submit: ['Send again', 'primary'], dismiss: 'Close', showsWarning: true, body: () => request }).requestSubmit();
}

/** Return a button for a change, or false if the user cannot make changes. */
export const changeButton = (text, onClick, className = '') => mayChange() && button(text, onClick, className, { 'data-key': text });

/** Return the place in a text: [x, y] for "3, 4", or else the name of a location. */
function placeOf(text) {
  const numbers = text.split(',').map((each) => (each.trim() ? Number(each) : NaN));
  return numbers.length === 2 && numbers.every(Number.isFinite) ? numbers : text.trim();
}

/** Open the dialog for a new task at `{x, y}` in m, `{location}`, `{object}`, or a place that the user enters. */
export function addTaskAt({ x, y, object, location } = {}) {
  const number = { type: 'number', step: 'any', required: true };
  const label = collection('objects').get(object)?.label;
  const names = [...collection('locations').keys()];
  const hasControls = !object && collection('fleet').has('');
  const robots = [...collection('robots').keys()].sort(byName).map((robot) => [robot, robot]);
  const where = object
    ? make('p', `At ${object}${label ? ` (${label})` : ''}. The task follows the object when it moves.`)
    : names.length
      ? placeField('Location, or x, y in m', 'at', { required: true, value: location ?? (x == null ? '' : `${x}, ${y}`) })
      : make('div', [field('x in m', 'x', { ...number, value: x?.toFixed(2) }), field('y in m', 'y', { ...number, value: y?.toFixed(2) })], 'work-pair');
  const places = (values) => {
    const at = placeOf(values.at ?? `${values.x}, ${values.y}`);
    const from = Array.isArray(at) ? { x: at[0], y: at[1] } : { location: at };
    return values.to.trim() ? { ...from, to: values.to.trim() } : from;
  };
  formDialog('Add a task', {
    path: '/api/task/add',
    fields: [
      field('Name', 'task', { required: true, value: `task_${randomHex(3)}` }),
      where,
      !object && placeField('Carry a load from there to: location, or x, y in m (optional)', 'to'),
      hasControls && [
        checkbox('Wait at the pickup until a person confirms', 'confirm_pickup'),
        checkbox('Wait at the drop-off until a person confirms', 'confirm_dropoff'),
        field('Report a longer wait than this, in minutes (optional)', 'confirm_minutes', { type: 'number', step: 'any', min: 0 }),
        choice('Robot', 'robot', [['', 'Any robot'], ...robots]),
      ],
      field('Usual time at each stop, in seconds', 'work', { ...number, min: 0, value: '0' }),
      !object && field('Priority, 0 to 9: higher goes first', 'priority', { ...number, step: 1, min: 0, max: 9, value: '0' }),
      field('Required capabilities, separated by commas (optional)', 'capabilities'),
    ],
    submit: ['Add task', 'primary'],
    dismiss: 'Close',
    body: (values) => ({
      task: values.task,
      ...(object ? { object } : places(values)),
      work: Number(values.work),
      robot: values.robot || undefined,
      confirm_pickup: values.confirm_pickup && true,
      confirm_dropoff: values.confirm_dropoff && true,
      confirm_timeout: 60 * values.confirm_minutes || undefined,
      ...(Number(values.priority) ? { priority: Number(values.priority) } : {}),
      capabilities: values.capabilities.split(',').map((name) => name.trim()).filter(Boolean),
    }),
    onDone: ({ task }) => open('task', task),
  });
}

export const addTaskButton = () => button('Add a task', () => addTaskAt(), 'primary');
