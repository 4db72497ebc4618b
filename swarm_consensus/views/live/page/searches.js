// Searches, and the questions about uncertain objects.

import { get, mayChange, poll, v1 } from './api.js';
import { button, chip, facts, folding, make, row, table, update } from './elements.js';
import { confidenceText, duration } from './format.js';
import { coordinates } from './map_legend.js';
import { detail, link, page } from './router.js';
import { actionForm, nameField } from './work_forms.js';

// Text and tone by the numbers of SearchPhase and QuestionPhase.
const SEARCH = [['Running', 'busy'], ['Finished'], ['Timed out', 'warn'], ['Cancelled']];
const QUESTION = [['Robots look', 'busy'], ['Asks a person', 'warn'], ['Decided', 'good'], ['Not there'], ['Answered', 'good']];
const [RUNNING, ASKING, ANSWERED] = [0, 1, 4];

let operator = '';

/** Poll the listing while `wanted()`. After a failure, the last one is shown with the reason. */
export function followSearches(show, wanted = () => true) {
  let last = { searches: [], questions: [] };
  const take = ({ reason, searches = [], questions = [] }) => {
    if (!reason || searches.length || questions.length) last = { searches, questions };
    show({ ...last, reason });
  };
  return poll(() => (wanted() ? get('/api/searches') : {}), 2000, take, (error) => take({ reason: error.message }));
}

const title = ({ name, label }) => `${name} for ${label || 'all objects'}`;
const seen = ({ share, area }) => `${Math.floor(100 * share + 1e-9)} % of ${area.toFixed(0)} m² seen`;
const guess = ({ about }) => `${about.label}, ${confidenceText(about.probability)}`;
const outcome = (each) => (each.phase === ANSWERED ? `${each.operator}: ${each.answer || 'nothing there'}` : each.reason);
const warning = (text) => text && make('p', text, 'notice warn');

/** Return the search that the map draws, with a `note` about it; undefined if there is none. */
export function drawnSearch({ searches, reason }) {
  const each = searches.findLast(({ phase }) => phase === RUNNING) ?? searches.at(-1);
  const state = each && `${title(each)}: ${SEARCH[each.phase][0].toLowerCase()}, ${seen(each)}`;
  return each && { ...each, note: [state, ...each.notes, reason && `last known: ${reason}`].filter(Boolean).join('; ') };
}

const searchCard = (each) => make('section', [
  make('h3', title(each)),
  facts([
    ['Status', [chip(...SEARCH[each.phase]), ` ${duration(each.seconds)}`]],
    ['Floor', seen(each)],
    ['Robots', each.robots.join(', ')],
    ['Largest gaps', each.gaps.map((gap) => make('div', `${gap.area.toFixed(2)} m² at ${coordinates(gap)}`))],
    ['Found', !each.found.length && 'Nothing on the floor that was seen'],
  ]),
  each.notes.map(warning),
  each.found.length > 0 && table(`Found by ${each.name}`, ['Found', 'Probability', 'Position', 'Name'], each.found.map((one) => (
    row(one.id, [one.label, confidenceText(one.probability), coordinates(one), link(one.id.startsWith('question_') ? 'question' : 'object', one.id)])))),
], 'card stack', { 'data-key': each.name });

page('searches', 'Searches', (element) => {
  const body = make('div', 'Loading…', 'stack work-cards');
  element.append(body);
  let last;
  const fold = folding(10, () => show(last));
  function show(listing) {
    const { reason, searches, questions } = last = listing;
    const [shown, more] = fold([...questions].reverse().sort((one, other) => (other.phase === ASKING) - (one.phase === ASKING)));
    update(body, warning(reason), shown.length > 0 && [
      make('h2', 'Questions'),
      table('Questions', ['Question', 'Status', 'Estimate', 'Position', 'Details'], shown.map((each) => (
        row(each.name, [link('question', each.name), chip(...QUESTION[each.phase]), guess(each), coordinates(each.about), outcome(each)])))),
      more,
    ], make('h2', 'Searches'), searches.map(searchCard).reverse(),
    !searches.length && !reason && make('p', 'There are no searches. Start one with "swarm search".', 'muted'));
  }
  return followSearches(show);
});

// The content security policy allows no data: address for an `img`.
async function figure({ robot, jpeg }) {
  const bytes = Uint8Array.from(atob(jpeg), (letter) => letter.charCodeAt(0));
  const bitmap = await createImageBitmap(new Blob([bytes])).catch(() => null);
  if (!bitmap) return warning(`The image of ${robot} is invalid.`);
  const canvas = make('canvas', '', '', { role: 'img', 'aria-label': `Image of ${robot}`, width: bitmap.width, height: bitmap.height });
  canvas.getContext('2d').drawImage(bitmap, 0, 0);
  return make('figure', [canvas, make('figcaption', robot, 'muted')], 'robot-image');
}

function answerForm(question) {
  const label = nameField('Label', 'label');
  const nothing = make('input', '', '', { type: 'checkbox' });
  nothing.onchange = () => { label.lastChild.disabled = nothing.checked; };
  return actionForm({
    fields: [label, make('label', [nothing, ' Nothing is there']), nameField('Your name', 'operator', { value: operator })],
    submit: ['Answer', 'primary'],
    request: (values) => ({
      path: v1('questions/{name}/answer', { name: question }),
      body: { label: nothing.checked ? '' : values.label, operator: values.operator },
    }),
    done: 'The answer is recorded.',
    onDone(values) {
      operator = values.operator;
      nothing.onchange();
    },
  });
}

detail('question', (element, id) => {
  const [body, figures, form] = [make('div', 'Loading…', 'stack'), make('div', '', 'work-pair'), answerForm(id)];
  element.append(make('h2', id), make('div', [body, figures, form.element], 'stack'));
  // The robots whose images were last requested.
  let loaded = '';
  async function load(robots) {
    loaded = robots;
    const path = `/api/search/images?${new URLSearchParams({ question: id })}`;
    const { reason, images = [] } = robots ? await get(path).catch((error) => ({ reason: error.message })) : {};
    const made = await Promise.all(images.map(figure));
    if (robots && !made.length) made.push(warning([`No images: ${reason}`, button('Try again', () => load(robots), 'quiet')]));
    if (loaded === robots) figures.replaceChildren(...made);
  }
  const stop = followSearches(({ reason, questions }) => {
    const each = questions.find(({ name }) => name === id);
    update(body, warning(reason || (!each && 'There is no such question.')), each && facts([
      ['Status', chip(...QUESTION[each.phase])],
      ['Estimate', guess(each)],
      ['Position', coordinates(each.about)],
      ['Seen by', each.robots.join(', ')],
      ['Second looks', `${each.looks}`],
      ['Details', outcome(each)],
      ['Images', each.phase === ASKING && (each.pictured.length ? !mayChange() && 'Private: they need the token' : 'No robot has given one')],
    ]));
    form.offer(Boolean(each));
    const robots = each && mayChange() ? each.pictured.join() : '';
    if (robots !== loaded) load(robots);
  });
  return () => {
    stop();
    form.close();
  };
});
