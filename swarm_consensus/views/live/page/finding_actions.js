// The buttons of the findings on which an operator can act. The others are about machines and files.

import { button } from './elements.js';
import { floorButton } from './map_floor_forms.js';
import { releaseParked } from './park.js';
import { chargeButton, manualButton, serviceButton } from './robot_actions.js';
import { open } from './router.js';
import { collection } from './store.js';
import { cancelButton, confirmButton, resolveButton } from './work_actions.js';
import { changeButton, checkbox, formDialog } from './work_forms.js';

const AREAS_OFFERED = 3;

const pageButton = (text, name) => button(text, () => { location.hash = `#/${name}`; });
const sheetButton = (kind, name) => button(`Show the ${kind}`, () => open(kind, name));
const reopenButton = (id) => floorButton({ kind: 'area', id, note: collection('areas').get(id)?.why });
const clearButton = (id) => floorButton({ kind: 'robot', id, way: collection('ways').get(id) ?? { state: 'lost', place: 'at an unknown place' } });

const freeButton = (charger) => changeButton(`Free ${charger}`, () => formDialog(`Free ${charger}`, {
  path: '/api/charger/free',
  fields: [checkbox(`I have seen that no robot is at ${charger}.`, 'seen', { required: true })],
  submit: ['Free the charger', 'primary'],
  body: () => ({ charger }),
}));

// These take the task, mission, robot, area or charger that the finding is about.
const ON_SUBJECT = {
  'load-waiting': (task) => [resolveButton(task), sheetButton('task', task)],
  'confirmation-overdue': (task) => [confirmButton(task), resolveButton(task)],
  'task-impossible': (task) => cancelButton('task', task),
  'tasks-stalled': (task) => cancelButton('task', task),
  'mission-failed': (mission) => sheetButton('mission', mission),
  'mission-stalled': (mission) => cancelButton('mission', mission),
  'schedule-stuck': (name) => cancelButton(collection('tasks').has(name) ? 'task' : 'mission', name),
  'charger-held': freeButton,
  'robot-lost': clearButton,
  'robot-replaced': reopenButton,
  'floor-conflict': manualButton,
  'order-failed': (robot) => [manualButton(robot), sheetButton('robot', robot)],
};

// These take the robot that reports the finding, if there is one.
const ON_REPORTER = {
  'fleet-parked': () => changeButton('Release the robots', releaseParked),
  'question-waiting': () => pageButton('Show the questions', 'searches'),
  'search-stalled': () => pageButton('Show the searches', 'searches'),
  'schedule-failed': () => pageButton('Show the schedules', 'schedules'),
  'goal-closed-off': () => [...collection('areas').keys()].slice(0, AREAS_OFFERED).map(reopenButton),
  'worker-silent': serviceButton,
  'worker-suspect': serviceButton,
  'worker-paused': serviceButton,
  'robot-stuck': serviceButton,
  'robot-stranded': serviceButton,
  'robot-in-the-way': serviceButton,
  'charger-faulty': chargeButton,
  'charger-blocked': chargeButton,
  'long-wait': manualButton,
  'floor-too-narrow': manualButton,
  'localization-poor': manualButton,
  'robot-off-map': manualButton,
};

export function findingButtons({ code, about, robots }) {
  if (Object.hasOwn(ON_REPORTER, code)) return ON_REPORTER[code](robots[0]);
  if (!Object.hasOwn(ON_SUBJECT, code)) return null;
  // Robots of older releases do not name the subject.
  return about ? ON_SUBJECT[code](about) : code === 'load-waiting' && pageButton('Show the tasks', 'tasks');
}
