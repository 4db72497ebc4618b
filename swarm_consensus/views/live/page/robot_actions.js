// The buttons and dialogs for one robot.

import { mayChange, v1 } from './api.js';
import { make } from './elements.js';
import { locationButtons } from './location_forms.js';
import { RIGHT_OF_WAY, settingNote } from './map_floor_forms.js';
import { collection } from './store.js';
import { changeButton, checkbox, field, formDialog, placeField, placeOf, sendNow } from './work_forms.js';

const orderPath = (name, order) => v1(`robots/{name}/${order}`, { name });

function orderButton(robot, text, order, fields) {
  return collection('fleet').has('') && changeButton(text, () => formDialog(`${text}: ${robot}`, {
    fields: [fields(), checkbox('Hand back its task at once; a load is still delivered', 'hand_back')],
    submit: [text, 'primary'],
    showsWarning: true,
    request: ({ why, at, hand_back: handsBack }) => (
      { path: orderPath(robot, order), body: { reason: why, at: at && placeOf(at), hand_back: Boolean(handsBack) } }),
  }));
}

/** Return the button that takes a robot out of service, or that ends its order. */
export function serviceButton(robot) {
  if (collection('orders').get(robot)?.order) {
    return changeButton('Put back in service', () => sendNow(`Put ${robot} back in service`, orderPath(robot, 'in-service')));
  }
  return orderButton(robot, 'Take out of service', 'out-of-service', () => [
    field('Reason (optional)', 'why'),
    make('p', 'It finishes its work and parks. It may still make way for others, so switch it off before you work on it.', 'muted'),
  ]);
}

const hasCharger = () => [...collection('locations').values()].some(({ charger }) => charger);

export const chargeButton = (robot) => hasCharger() && orderButton(robot, 'Go and charge', 'charge', () => []);

/** Return a note for each control of a robot that swarm.yaml does not allow. */
const settingNotes = () => mayChange() && collection('fleet').has('') && collection('swarm').get('')?.has_workers && [
  !hasCharger() && settingNote('Charging', '`charger: true` for one of `site.locations`'),
  !collection('right_of_way').has('') && settingNote('Driving by hand', RIGHT_OF_WAY),
];

export function manualButton(robot) {
  const summary = collection('right_of_way').get('');
  const manual = !summary?.manual.includes(robot);
  const text = manual ? 'Drive by hand' : 'End driving by hand';
  const effect = manual ? 'It may then leave its route. While its position is unknown, all robots wait.'
    : 'It may then drive off by itself.';
  return summary && changeButton(text, () => formDialog(`${text}: ${robot}`, {
    fields: [make('p', effect, 'notice warn')],
    submit: [text, 'primary'],
    request: () => ({ path: orderPath(robot, 'manual'), body: { manual } }),
  }));
}

export function robotButtons(robot) {
  const pose = collection('poses').get(robot);
  return [
    serviceButton(robot),
    chargeButton(robot),
    orderButton(robot, 'Go to a location', 'go-to', () => [
      placeField('Location, or x, y in m', 'at', { required: true }),
      make('p', 'It stays there until you put it back in service.', 'muted'),
    ]),
    manualButton(robot),
    pose && !pose.stale && locationButtons(pose),
    settingNotes(),
  ];
}
