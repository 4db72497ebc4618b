// What assistants want to change and a person has to confirm.

import { make } from './elements.js';

const PERIOD_MS = 2000;
// So that no click that was meant for something else answers a question that has just come.
const READING_MS = 1000;

export function watchQuestions(post, token, list) {
  const shown = new Map();

  function add(question) {
    const block = make('div', '', 'question');
    const output = make('output');
    const buttons = ['yes', 'no'].map((word) => {
      const button = make('button', word);
      button.type = 'button';
      button.disabled = true;
      button.addEventListener('click', async () => {
        end(question.key, 'asking ...');
        const { key, index } = question;
        const answer = await post('/api/answer', { key, index, yes: word === 'yes' });
        output.textContent = answer.error ?? (answer.reason || word);
      });
      return button;
    });
    block.append(make('h3', `${question.asker} wants to call ${question.tool}`),
      ...question.arguments.map(([name, given]) => make('code', `${name}: ${given}`)),
      ...buttons, output);
    list.append(block);
    shown.set(question.key, { open: true, buttons, output });
    setTimeout(() => {
      for (const button of buttons) button.disabled = !shown.get(question.key)?.open;
    }, READING_MS);
  }

  function end(key, words) {
    const { buttons, output } = shown.get(key);
    shown.get(key).open = false;
    for (const button of buttons) button.disabled = true;
    output.textContent = words;
  }

  function show(questions) {
    const there = new Set(questions.map(({ key }) => key));
    for (const [key, { open }] of shown) {
      if (open && !there.has(key)) end(key, 'no longer waits');
    }
    // Each stays in its place until none waits, as somebody may be about to click.
    if (!there.size) {
      shown.clear();
      list.replaceChildren();
    }
    for (const question of questions) if (!shown.has(question.key)) add(question);
  }

  async function look() {
    if (token.value) {
      const { questions } = await post('/api/questions', {});
      if (questions) show(questions);
    }
    setTimeout(look, PERIOD_MS);
  }
  look();
}
