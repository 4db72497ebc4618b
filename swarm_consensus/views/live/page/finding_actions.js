// The buttons of the findings on which an operator can act. The others are about machines and files.

import { v1 } from './api.js';
import { button } from './elements.js';
import { BUTTON_OF_CODE } from './finding_buttons.js';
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
  fields: [checkbox(`I have seen that no robot is at ${charger}.`, 'seen', { required: true })],
  submit: ['Free the charger', 'primary'],
  request: () => ({ path: v1('chargers/{name}/free', { name: charger }) }),
}));

// `about` is a task, mission, robot, area or charger.
const onSubject = (buttons) => ({ about }) => (about ? buttons(about) : null);
const onReporter = (buttons) => ({ robots }) => buttons(robots[0]);

// The values of `FindingKind.button`. Each function takes a finding.
const BUTTONS = {
  resolveLoad: onSubject((task) => [resolveButton(task), sheetButton('task', task)]),
  confirmStep: onSubject((task) => [confirmButton(task), resolveButton(task)]),
  cancelTask: onSubject((task) => cancelButton('task', task)),
  showMission: onSubject((mission) => sheetButton('mission', mission)),
  cancelMission: onSubject((mission) => cancelButton('mission', mission)),
  cancelRun: onSubject((name) => cancelButton(collection('tasks').has(name) ? 'task' : 'mission', name)),
  freeCharger: onSubject(freeButton),
  clearRobot: onSubject(clearButton),
  reopenArea: onSubject(reopenButton),
  driveRobot: onSubject(manualButton),
  driveOrShowRobot: onSubject((robot) => [manualButton(robot), sheetButton('robot', robot)]),
  serviceReporter: onReporter(serviceButton),
  // No robot drives to a charger while all are parked.
  chargeReporter: onReporter((robot) => !collection('fleet').get('')?.parked && chargeButton(robot)),
  driveReporter: onReporter(manualButton),
  releaseRobots: () => changeButton('Release the robots', releaseParked),
  showQuestions: () => pageButton('Show the questions', 'searches'),
  showSearches: () => pageButton('Show the searches', 'searches'),
  showSchedules: () => pageButton('Show the schedules', 'schedules'),
  reopenAnyArea: () => [...collection('areas').keys()].slice(0, AREAS_OFFERED).map(reopenButton),
};

export function findingButtons(finding) {
  return Object.hasOwn(BUTTON_OF_CODE, finding.code) ? BUTTONS[BUTTON_OF_CODE[finding.code]](finding) : null;
}
