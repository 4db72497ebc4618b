// Forms that change tasks and missions, and the dialog that adds a task.

import { ApiError, DOUBLE_CLICK_MS, change, mayChange, v1, watchAccess, whyReadOnly } from './api.js';
import { button, make } from './elements.js';
import { byName } from './format.js';
import { open } from './router.js';
import { collection } from './store.js';

// crypto.randomUUID is missing on a page without TLS.
export const randomHex = (bytes) => [...crypto.getRandomValues(new Uint8Array(bytes))]
  .map((byte) => byte.toString(16).padStart(2, '0')).join('');

export const NAME = { required: true, pattern: '.*\\S.*', title: 'It must not be blank.' };

export function field(label, name, attributes = {}) {
  return make('label', [label, make('input', '', '', { name, autocomplete: 'off', ...attributes })], 'field');
}

/** Return a field for a name, which must not be blank. `actionForm` trims it. */
export const nameField = (label, name, attributes) => field(label, name, { ...NAME, ...attributes });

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

/** Return the JSON text of `fields` and of a user's JSON, which stays as typed: parsing would round large integers. */
export function withJson(fields, name, text) {
  const json = text.trim() || 'null';
  try {
    JSON.parse(json);
  } catch (error) {
    throw new ApiError(`the ${name} is not valid JSON (text needs double quotes): ${error.message}`, 400);
  }
  return JSON.stringify({ ...fields, [name]: null }).replace(/null\}$/, () => `${json}}`);
}

const REFUSALS = ['forbidden', 'not-found', 'name-in-use', 'wrong-state', 'refused', 'swarm-full'];

/** Return the [text, tone] of an `ApiError`. */
function failure({ message, status, code }) {
  const retry = 'Sending it again unchanged is safe: it is applied at most once.';
  if (REFUSALS.includes(code)) return [`Refused: ${message}`, 'bad'];
  if (status >= 400 && status < 500) return [`Not sent: ${message}`, 'bad'];
  if (code === 'no-quorum') return [`No quorum: ${message}. ${retry}`, 'warn'];
  if (code === 'unavailable') return [`Unavailable: ${message}. ${retry}`, 'warn'];
  return [`Outcome unknown: ${message}. ${retry}`, 'unknown'];
}

/** Return a function that sends a `change`. A request keeps its key until the swarm has applied or refused it. */
function retryingSender() {
  const keys = new Map();
  return async (request) => {
    const text = JSON.stringify(request);
    const isRetry = keys.has(text);
    if (!isRetry) keys.set(text, randomHex(16));
    const answer = await change({ ...request, key: keys.get(text) }).catch((error) => {
      if (REFUSALS.includes(error.code)) keys.delete(text);
      throw error;
    });
    keys.delete(text);
    // A PUT succeeds for equal work that exists already, but the user has asked for new work.
    if (request.method === 'PUT' && !answer.created && !isRetry) throw new ApiError('this name is in use', 409, 'name-in-use');
    return answer;
  };
}

/**
 * Return a form that sends the `change` that `request(values)` returns: its `element`, `offer(shown)` and `close()`.
 * With a `title`, it is collapsed below that text.
 */
export function actionForm({ title, fields, submit: [text, className], more, request, done, onDone }) {
  const send = make('button', text, className, { type: 'submit' });
  const why = make('p', '', 'muted');
  const inputs = make('div', [fields, make('div', [send, more], 'toolbar'), why], 'stack');
  const controls = title ? make('details', [make('summary', title), inputs]) : inputs;
  controls.hidden = true;
  const result = make('output');
  const form = make('form', [controls, result], 'work-form', { 'aria-label': text });
  const sendChange = retryingSender();
  let busy = false;
  let doneMs = -Infinity;
  form.oninput = () => { doneMs = -Infinity; };
  const show = (message, tone) => result.replaceChildren(make('span', message, `notice ${tone}`));
  form.onsubmit = async (event) => {
    event.preventDefault();
    // The second click of a double click would send the form after its reset.
    if (busy || performance.now() - doneMs < DOUBLE_CLICK_MS) return;
    const values = Object.fromEntries([...new FormData(form)].map(([name, given]) => [name, given.trim()]));
    busy = true;
    show('Sending…', 'busy');
    let answer;
    try {
      answer = await sendChange(request(values));
      show(...(answer.warning ? [`${done} But ${answer.warning}.`, 'warn'] : [done, 'good']));
    } catch (error) {
      if (!(error instanceof ApiError)) throw error;
      show(...failure(error));
    }
    busy = false;
    result.scrollIntoView({ block: 'nearest' });
    if (!answer) return;
    // A second click must not send a signal twice.
    form.reset();
    doneMs = performance.now();
    onDone?.(values, answer);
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
    onDone(values, answer) {
      if (showsWarning && answer.warning) {
        form.offer(false);
        dialog.append(button('Close', () => dialog.close()));
      } else {
        dialog.close();
      }
      onDone?.(values);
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

let lastSent = null;

/** Send a request at once. Its dialog stays only with a warning, or with a failure and a button to retry. */
export function sendNow(title, path, body) {
  const text = JSON.stringify([path, body]);
  // The open dialog of an equal request has its key, so that it is applied only once.
  const isOpen = lastSent?.text === text && lastSent.form.closest('dialog').open && !lastSent.form.firstChild.hidden;
  const settings = { fields: [], submit: ['Send again', 'primary'], dismiss: 'Close', showsWarning: true, request: () => ({ path, body }) };
  if (!isOpen) lastSent = { text, form: formDialog(title, settings) };
  lastSent.form.requestSubmit();
}

/** Return a button for a change, or false if the user cannot make changes. */
export const changeButton = (text, onClick, className = '') => mayChange() && button(text, onClick, className, { 'data-key': text });

const METRES = { '': 1, m: 1, cm: 0.01, mm: 0.001, km: 1000 };

function metres(text) {
  const [, number, unit = ''] = text.trim().match(/^(.*?)([cmk]?m)?$/);
  return number ? Number(number) * METRES[unit] : NaN;
}

/** Return a point; throw an `ApiError` if it is outside the floor plan, where its work would wait for ever. */
function onMap(x, y) {
  const floor = collection('floor').get('');
  if (!floor) return { x, y };
  const [cos, sin] = [Math.cos(floor.yaw), Math.sin(floor.yaw)];
  const along = (x - floor.x) * cos + (y - floor.y) * sin;
  const across = (y - floor.y) * cos - (x - floor.x) * sin;
  if (along < 0 || along > floor.width || across < 0 || across > floor.height) throw new ApiError(`${x}, ${y} is outside the map`, 400);
  return { x, y };
}

/** Return the place in a text: {x, y} for "3, 4" or "(3 m, 40 cm)", or else the name of a location. */
export function placeOf(text) {
  const numbers = text.trim().replace(/^\(|\)$/g, '').split(',').map(metres);
  return numbers.length === 2 && numbers.every(Number.isFinite) ? onMap(...numbers) : text.trim();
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
  const places = (values) => ({ at: placeOf(values.at ?? `${values.x}, ${values.y}`), to: placeOf(values.to) || undefined });
  const body = (values) => ({
    ...(object ? { object } : places(values)),
    work: Number(values.work),
    robot: values.robot,
    confirm_pickup: Boolean(values.confirm_pickup),
    confirm_dropoff: Boolean(values.confirm_dropoff),
    confirm_timeout: 60 * values.confirm_minutes || 0,
    priority: Number(values.priority ?? 0),
    capabilities: values.capabilities.split(',').map((name) => name.trim()).filter(Boolean),
  });
  formDialog('Add a task', {
    fields: [
      nameField('Name', 'task', { value: `task_${randomHex(3)}` }),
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
    request: (values) => ({ method: 'PUT', path: v1('tasks/{name}', { name: values.task }), body: body(values) }),
    onDone: ({ task }) => open('task', task),
  });
}

export const addTaskButton = () => button('Add a task', () => addTaskAt(), 'primary');
