// The buttons and dialogs that close and reopen an area, and clear a lost robot.

import { mayChange, v1 } from './api.js';
import { button, make } from './elements.js';
import { prose } from './prose.js';
import { collection } from './store.js';
import { checkbox, field, formDialog, nameField, randomHex } from './work_forms.js';

const CORNERS = ['From x in m', 'From y in m', 'To x in m', 'To y in m'];

/** Return a note that names the setting that a control needs. */
export const settingNote = (control, setting) => make('p', prose(`${control} needs ${setting} in swarm.yaml.`), 'muted setting-note');

export const RIGHT_OF_WAY = '`site: {right_of_way: true}`';

function closeArea({ x, y }) {
  const corner = (value, at) => field(CORNERS[at], `c${at}`, { type: 'number', step: 'any', required: true, value: value.toFixed(1) });
  formDialog('Close an area', {
    fields: [
      nameField('Name', 'area', { value: `area_${randomHex(2)}` }),
      make('div', [x - 1, y - 1, x + 1, y + 1].map(corner), 'work-pair'),
      field('Reason (optional)', 'why'),
      make('p', 'Robots may still drive on floor that they hold. Stop them before people enter.', 'notice warn'),
    ],
    submit: ['Close the area', 'primary'],
    request: (values) => ({
      path: v1('areas/{name}', { name: values.area }),
      body: { reason: values.why, corners: CORNERS.map((_, at) => Number(values[`c${at}`])) },
    }),
  });
}

const confirmation = (text) => checkbox(text, 'confirmed', { required: true });

const reopenArea = ({ id, note }) => formDialog(`Reopen ${id}`, {
  fields: [note && make('p', `Closed because of: ${note}`), confirmation('Robots may drive there again.')],
  submit: ['Reopen the area', 'primary'],
  request: () => ({ method: 'DELETE', path: v1('areas/{name}', { name: id }) }),
});

const clearRobot = ({ id, way }) => formDialog(`Clear ${id}`, {
  fields: [
    make('p', `Other robots will drive on the floor that ${id} holds, which ends ${way.place}.`, 'notice warn'),
    confirmation(`I have seen that ${id} is switched off and no longer there.`),
  ],
  submit: ['Clear the robot', 'primary'],
  request: () => ({ path: v1('robots/{name}/clear', { name: id }), body: { removed: true } }),
});

/**
 * Return the button for a mark or an {x, y}, or a note if swarm.yaml does not allow it.
 * Returns null if there is nothing to change, or the user has no token.
 */
export function floorButton(mark, onClick = null) {
  const [text, control, right, show] = {
    area: [`Reopen ${mark.id}`, 'Reopening an area', 'close_area', reopenArea],
    robot: mark.way?.state === 'lost' ? [`Clear ${mark.id}`, 'Clearing a robot', 'clear_robot', clearRobot] : [],
  }[mark.kind] ?? ['Close an area here', 'Closing an area', 'close_area', closeArea];
  if (!text || !mayChange()) return null;
  const summary = collection('right_of_way').get('');
  // A swarm that only decides has no use for the setting.
  if (!summary) return collection('swarm').get('')?.has_workers || collection('locations').size ? settingNote(control, RIGHT_OF_WAY) : null;
  if (summary.denied.includes(right)) return settingNote(control, `the right \`${right}\` for this station, under \`roles\``);
  return button(text, () => {
    onClick?.();
    show(mark);
  });
}
