// Changes that assistants have requested and that a person must confirm.

import { ApiError, change, get, mayChange, poll, v1 } from './api.js';
import { button, byId, make } from './elements.js';
import { collection, connected } from './store.js';
import { setNeeds } from './summary.js';

const PERIOD_MS = 2000;
// The buttons of a new question are disabled this long, so that a stray click cannot answer it.
const READING_MS = 1000;

const shown = new Map();

function end(entry, words) {
  entry.open = false;
  for (const each of entry.buttons) each.disabled = true;
  entry.output.textContent = words;
}

async function answer({ key, index }, word) {
  const entry = shown.get(key);
  end(entry, 'Waiting for the robots.');
  try {
    await change({ path: v1('approvals/{key}', { key }), body: { index, yes: word === 'Yes' } });
    entry.output.textContent = word;
  } catch (error) {
    if (!(error instanceof ApiError)) throw error;
    if (error.code === 'wrong-state') {
      entry.output.textContent = error.message;
      return;
    }
    entry.output.textContent = `Not confirmed: ${error.message}`;
    entry.open = true;
    for (const each of entry.buttons) each.disabled = false;
  }
}

function add(question) {
  const buttons = ['Yes', 'No'].map((word) => button(word, () => answer(question, word), '', { disabled: true }));
  const entry = { open: true, buttons, output: make('output') };
  shown.set(question.key, entry);
  byId('questions').append(make('div', [
    make('h4', `${question.asker} wants to call ${question.tool}`),
    question.arguments.map(([name, given]) => make('code', `${name}: ${given}`)),
    make('div', buttons),
    entry.output,
  ], 'question notice busy'));
  setTimeout(() => {
    for (const each of buttons) each.disabled = !entry.open;
  }, READING_MS);
}

function show({ items: questions }) {
  const waiting = new Set(questions.map(({ key }) => key));
  for (const [key, entry] of shown) {
    if (entry.open && !waiting.has(key)) end(entry, 'No longer pending.');
  }
  // Each stays in its place until none waits, because the user may be about to click.
  if (!waiting.size) {
    shown.clear();
    byId('questions').replaceChildren();
  }
  for (const question of questions) if (!shown.has(question.key)) add(question);
  byId('asked').hidden = !waiting.size;
  byId('asked-problem').textContent = '';
  setNeeds('questions', waiting.size, 'busy');
}

// The message is visible only beside questions, because most swarms have no assistant.
function showProblem(error) {
  byId('asked-problem').textContent = `These questions may be out of date: ${error.message}`;
}

function load() {
  const heard = [...collection('robots').values()].some((robot) => robot.heard);
  const possible = mayChange() && connected && heard && !collection('swarm').get('').in_process;
  return possible ? get(v1('approvals')) : { items: [] };
}

export function startQuestions() {
  poll(load, PERIOD_MS, show, showProblem);
}
