// The buttons and dialogs that let tasks and missions continue, and that start a mission.

import { make } from './elements.js';
import { open } from './router.js';
import { collection } from './store.js';
import { changeButton, choice, field, formDialog, placeField, randomHex, sendNow, suggesting } from './work_forms.js';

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
  return step && changeButton(text, () => sendNow(`${text} of ${task}`, '/api/task/confirm', { task, step }), 'primary');
}

export const resolveButton = (task) => changeButton('Say where the load is', () => formDialog(`The load of ${task}`, {
  path: '/api/task/resolve',
  fields: [
    choice('Where is it now?', 'load', LOADS, { required: true }),
    placeField('The other place: location, or x, y in m', 'at'),
    make('p', 'A robot fetches a load from its pickup or another place, unless the transport is cancelled.', 'muted'),
  ],
  submit: ['Resolve', 'primary'],
  body: ({ load, at }) => ({ task, load, at: load === 'AT_PLACE' ? at.trim() : '' }),
}));

/** Return the button that cancels a 'task' or a 'mission'. */
export const cancelButton = (kind, name) => changeButton(`Cancel the ${kind}`, () => formDialog(`Cancel ${name}`, {
  path: `/api/${kind}/cancel`,
  fields: [field('Reason (optional)', 'reason')],
  submit: [`Cancel ${kind}`, 'danger'],
  dismiss: 'Close',
  body: (values) => ({ [kind]: name, ...values }),
}));

/** Return a button for each signal that a mission waits for. */
export function signalButtons(mission) {
  return (collection('signals').get(mission)?.awaited ?? []).map((name) => (
    changeButton(`Send “${name}”`, () => sendNow(`Send ${name} to ${mission}`, '/api/mission/signal', { mission, name }), 'primary')));
}

export const missionField = (label, name, attributes) => (
  suggesting(label, name, collection('fleet').get('')?.mission_names ?? [], attributes));

export const startMission = () => formDialog('Start a mission', {
  path: '/api/mission/begin',
  fields: [
    missionField('Kind of mission', 'name', { required: true }),
    field('Input as JSON, such as "room_12" (optional)', 'input'),
    field('Name of this run', 'mission', { required: true, value: `mission_${randomHex(3)}` }),
  ],
  submit: ['Start mission', 'primary'],
  body: (values) => values,
  onDone: ({ mission }) => open('mission', mission),
});
