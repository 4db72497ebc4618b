// The button "Park all", and the bar that shows which robots have arrived.

import { access, v1, watchAccess } from './api.js';
import { byId, chip, make, update } from './elements.js';
import { byName, counted, listed } from './format.js';
import { prose } from './prose.js';
import { collection, connected, watch } from './store.js';
import { sendNow } from './work_forms.js';

const NAMES_SHOWN = 10;
// The progress, and its words and tone; the robots that need help come first.
const GROUPS = [['failed', 'Cannot park', 'bad'], ['unknown', 'Unknown', 'unknown'],
  ['under_way', 'On the way', 'busy'], ['arrived', 'Parked', 'good']];

export const releaseParked = () => sendNow('Release the parked robots', v1('fleet/park/release'));

function draw() {
  const fleet = collection('fleet').get('');
  byId('park').disabled = access.read_only;
  byId('unpark').disabled = access.read_only;
  byId('parking').hidden = !fleet?.parked;
  if (!fleet?.parked) return;
  const robots = [...collection('orders').values()].sort((a, b) => byName(a.robot, b.robot));
  const isCurrent = connected && !fleet.problem;
  const having = (wanted) => robots.filter(({ progress }) => (isCurrent ? progress : 'unknown') === wanted);
  const name = ({ robot, progress, reason }) => (progress === 'failed' ? `${robot} (${reason})` : robot);
  const count = isCurrent ? `${having('arrived').length} of ${counted(robots.length, 'robot')} parked` : 'the state is out of date';
  update(byId('parked'), make('strong', `Park all${fleet.why && ` (${fleet.why})`}: ${count}`),
    GROUPS.map(([progress, words, tone]) => having(progress).length > 0
      && make('div', [chip(words, tone), ' ', prose(listed(having(progress).map(name), NAMES_SHOWN))])));
}

export function startPark() {
  byId('park').onclick = () => sendNow('Park all robots', v1('fleet/park'));
  byId('unpark').onclick = releaseParked;
  watchAccess(draw);
  watch(['fleet', 'orders', 'connection'], draw);
}
