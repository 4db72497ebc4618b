// The buttons and dialogs that add, move and remove a location.

import { address } from './address.js';
import { v1 } from './api.js';
import { make } from './elements.js';
import { collection } from './store.js';
import { changeButton, checkbox, choice, field, formDialog, nameField } from './work_forms.js';

const DEGREE = Math.PI / 180;
const NUMBER = { type: 'number', step: 'any' };

const yamlLink = () => make('a', 'All locations as YAML', '', { href: address('/api/locations.yaml'), target: '_blank' });
const movable = () => [...collection('locations')].filter(([, { charger }]) => !charger).map(([name]) => name);

function poseFields({ x, y, yaw }) {
  return [
    make('div', [
      field('x in m', 'x', { ...NUMBER, required: true, value: x }),
      field('y in m', 'y', { ...NUMBER, required: true, value: y }),
    ], 'work-pair'),
    field('Direction to face, in degrees (optional)', 'heading', { ...NUMBER, value: yaw == null ? '' : Math.round(yaw / DEGREE) }),
  ];
}

const placed = ({ x, y, heading }) => ({ x: Number(x), y: Number(y), heading: heading === '' ? undefined : heading * DEGREE });

const addLocation = (pose) => formDialog('Add a location', {
  fields: [nameField('Name', 'name'), poseFields(pose), yamlLink()],
  submit: ['Add location', 'primary'],
  request: (values) => ({ path: v1('locations/{name}', { name: values.name }), body: placed(values) }),
});

const moveLocation = (pose) => formDialog('Move a location', {
  fields: [
    choice('Location', 'name', [['', 'Choose…'], ...movable().map((name) => [name, name])], { required: true }),
    poseFields(pose),
    checkbox('Force it, even if tasks use it', 'force'),
  ],
  submit: ['Move location', 'primary'],
  request: ({ name, force, ...values }) => (
    { path: v1('locations/{name}/move', { name, force: Boolean(force) }), body: placed(values) }),
});

const removeLocation = (name) => formDialog(`Remove ${name}`, {
  fields: [checkbox('Force it, even if tasks or schedules use it', 'force'), yamlLink()],
  submit: ['Remove location', 'danger'],
  request: ({ force }) => ({ method: 'DELETE', path: v1('locations/{name}', { name, force: Boolean(force) }) }),
});

/** Return the buttons for a `{location}`, or for a place `{x, y}` with an optional `yaw`. */
export function locationButtons(place, onClick = null) {
  const offer = (text, show) => changeButton(text, () => {
    onClick?.();
    show(place.location ?? place);
  });
  if (!collection('fleet').has('')) return [];
  if (place.location) return [movable().includes(place.location) && offer('Remove this location', removeLocation)];
  return [offer('Add a location here', addLocation), movable().length > 0 && offer('Move a location here', moveLocation)];
}
