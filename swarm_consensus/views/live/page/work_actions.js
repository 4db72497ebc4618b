// The buttons and dialogs that let tasks and missions continue, and that start a mission.

import { v1 } from './api.js';
import { make } from './elements.js';
import { open } from './router.js';
import { collection } from './store.js';
import { NAME, changeButton, choice, field, formDialog, nameField, placeField, placeOf, randomHex, sendNow, suggesting, withJson } from './work_forms.js';

export const STEP_NAMES = { pickup: 'pickup', dropoff: 'drop-off' };
const LOADS = [
  ['', 'Choose…'],
  ['GIVE_UP', 'Taken off the robot: end the transport'],
  ['DELIVERED', 'Delivered: the transport is done'],
  ['ON_ROBOT', 'On the robot: let it deliver the load'],
  ['AT_PICKUP', 'At the pickup'],
  ['AT_PLACE', 'At another place'],
];

export function confirmButton(task) {
  const step = collection('outlooks').get(task)?.confirm;
  const text = `Confirm the ${STEP_NAMES[step]}`;
  return step && changeButton(text, () => sendNow(`${text} of ${task}`, v1('tasks/{name}/confirm', { name: task }), { step }), 'primary');
}

export const resolveButton = (task) => changeButton('Say where the load is', () => formDialog(`The load of ${task}`, {
  fields: [
    choice('Where is it now?', 'load', LOADS, { required: true }),
    placeField('The other place: location, or x, y in m', 'at'),
    make('p', 'A robot fetches a load from its pickup or another place, unless the transport is cancelled.', 'muted'),
  ],
  submit: ['Resolve', 'primary'],
  request: ({ load, at }) => ({
    path: v1('tasks/{name}/resolve', { name: task }),
    body: { load, at: (load === 'AT_PLACE' && placeOf(at)) || undefined },
  }),
}));

/** Return the `request` of a form that cancels a 'task' or a 'mission'. */
export const cancelling = (kind, name) => ({ reason }) => (
  { path: v1(`${kind}s/{name}/cancel`, { name }), body: { reason: reason || 'cancelled in the dashboard' } });

export const signalPath = (name, signal) => v1('missions/{name}/signals/{signal}', { name, signal });

/** Return the button that cancels a 'task' or a 'mission'. */
export const cancelButton = (kind, name) => changeButton(`Cancel the ${kind}`, () => formDialog(`Cancel ${name}`, {
  fields: [field('Reason (optional)', 'reason')],
  submit: [`Cancel ${kind}`, 'danger'],
  dismiss: 'Close',
  request: cancelling(kind, name),
}));

/** Return a button for each signal that a mission waits for. */
export function signalButtons(mission) {
  return (collection('signals').get(mission)?.awaited ?? []).map((name) => (
    changeButton(`Send “${name}”`, () => sendNow(`Send ${name} to ${mission}`, signalPath(mission, name)), 'primary')));
}

export const missionField = (label, name, attributes) => (
  suggesting(label, name, collection('fleet').get('')?.mission_names ?? [], attributes));

export const startMission = () => formDialog('Start a mission', {
  fields: [
    missionField('Kind of mission', 'name', NAME),
    field('Input as JSON, such as "room_12" (optional)', 'input'),
    nameField('Name of this run', 'mission', { value: `mission_${randomHex(3)}` }),
  ],
  submit: ['Start mission', 'primary'],
  request: ({ mission, name, input }) => (
    { method: 'PUT', path: v1('missions/{name}', { name: mission }), body: withJson({ code: name }, 'input', input) }),
  onDone: ({ mission }) => open('mission', mission),
});
