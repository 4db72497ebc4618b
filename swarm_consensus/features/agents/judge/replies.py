"""
Parser that reduces a language model's reply to a probability for each option.

Even after a prompt injection, the only possible results are a share per option or an error.
"""

from __future__ import annotations

from collections.abc import Sequence
import math
import re

import msgspec

from swarm_consensus.core.base.values import value

# Maximum length of a reply quoted in an error message.
SHOWN_CHARACTERS_MAX = 100
# If the marks have this total probability, the first token decides, whatever text follows.
DECISIVE_SHARE = 0.5
# Below this total probability, the marks are noise: the model meant something else.
USABLE_SHARE = 0.1
_WORD = re.compile(r'[^\W_]+')
_AROUND = re.compile(r'[\W_]+')
# Two marks are also English words: "A door is ...", "I cannot ...", "I'm sorry".
_MARK_AS_WORD = re.compile(r"\W*([AI])[ '\u2019][a-z]")
_OPENINGS = (['the', 'answer', 'is'], ['answer'])


class AnswerError(Exception):
    """The model's reply is not one of the options; the message quotes it."""


@value
class _Candidate:
    token: str
    # JSON has no -inf.
    logprob: float | None


@value
class _Token:
    token: str
    top_logprobs: tuple[_Candidate, ...] | None = None


@value
class _Logprobs:
    content: tuple[_Token, ...] | None = None


@value
class _Message:
    content: str | None = None
    # Endpoints use either field name for the output of a reasoning model.
    reasoning: object = None
    reasoning_content: object = None


@value
class _Choice:
    message: _Message
    logprobs: _Logprobs | None = None
    finish_reason: str | None = None


@value
class _Completion:
    choices: tuple[_Choice, ...]


def read_shares(body: bytes, marks: str, options: Sequence[str]) -> list[float]:
    """
    Return the share of each option, 0..1; any remainder belongs to no option.

    :param body: body of the response to `Question.request`.
    :param marks: one mark per option.
    :raises AnswerError: the reply does not answer the question.
    """
    try:
        completion = msgspec.json.decode(body, type=_Completion)
    except (msgspec.MsgspecError, UnicodeDecodeError, RecursionError):
        raise AnswerError(f'the endpoint gives no chat completion: {shown(body)}') from None
    if not completion.choices:
        raise AnswerError('the endpoint gives no chat completion: there is no choice in it')
    choice = completion.choices[0]
    message = choice.message
    _, thought, text = (message.content or '').rpartition('</think>')
    tokens = (choice.logprobs and choice.logprobs.content) or ()
    index = _chosen(text, marks, options)
    reasons = thought or message.reasoning or message.reasoning_content
    prose = index is None and (word := _MARK_AS_WORD.match(text)) and word[1] in marks
    if not (reasons or prose):
        shares = _first_shares(tokens, marks)
        if sum(shares) >= (USABLE_SHARE if index is None else DECISIVE_SHARE):
            return shares
    if index is None:
        raise AnswerError(_why_none(text, marks, options, cut=choice.finish_reason == 'length'))
    for token in reversed(tokens):
        if _bare(token.token) == marks[index] and token.top_logprobs:
            return _graded(token.top_logprobs, marks)
    return [float(each == index) for each in range(len(marks))]


def shown(text: bytes) -> str:
    """Return a short, printable excerpt of an untrusted text."""
    line = ' '.join(text[: 4 * SHOWN_CHARACTERS_MAX].decode(errors='replace').split())
    line = ''.join(character for character in line if character.isprintable())
    cut = len(line) > SHOWN_CHARACTERS_MAX
    return repr(line[:SHOWN_CHARACTERS_MAX]) + (' ...' if cut else '')


def _first_shares(tokens: Sequence[_Token], marks: str) -> list[float]:
    """Return the probability of each mark as the first word; punctuation may precede it."""
    best = [0.0] * len(marks)
    for token in tokens:
        best = max(best, _graded(token.top_logprobs or (), marks), key=sum)
        if _bare(token.token):
            break
    return best


def _chosen(text: str, marks: str, options: Sequence[str]) -> int | None:
    """Return the option that a text names, alone or in a first line before an explanation."""
    index = _named(text, marks, options)
    if index is not None:
        return index
    first, *rest = (_named(line, marks, options) for line in text.strip().split('\n'))
    # A model that repeats the list of options has chosen none.
    return first if set(rest) <= {first, None} else None


def _named(text: str, marks: str, options: Sequence[str]) -> int | None:
    """Return the option that a text names, provided it contains no other words."""
    words = _WORD.findall(text.casefold())
    for opening in _OPENINGS:
        if words[: len(opening)] == opening and len(words) > len(opening):
            words = words[len(opening) :]
            break
    for index, mark in enumerate(marks.casefold()):
        label = _WORD.findall(options[index].casefold())
        if words in ([mark], [mark, *label]):
            return index
    named = [i for i, option in enumerate(options) if words == _WORD.findall(option.casefold())]
    return named[0] if words and len(named) == 1 else None


def _why_none(text: str, marks: str, options: Sequence[str], *, cut: bool) -> str:
    """Explain why a text is not a valid answer."""
    said = shown(text.encode())
    first, *rest = _WORD.findall(text.casefold()) or ['']
    if rest and rest in [_WORD.findall(option.casefold()) for option in options]:
        for mark, option in zip(marks, options, strict=True):
            if first == mark.casefold():
                return f"the model contradicts itself: it answers {said}, and {mark} is '{option}'"
    if cut:
        return (
            f'the answer is cut off before it names a label: {said}; a model that thinks first '
            'needs more tokens, as by request: \'{"max_tokens": 4000}\''
        )
    return f'the model answers with none of the labels: {said}'


def _bare(token: str) -> str:
    return _AROUND.sub('', token)


def _graded(candidates: Sequence[_Candidate], marks: str) -> list[float]:
    """Return the probability of each mark among the candidates for one token."""
    shares = dict.fromkeys(marks, 0.0)
    for candidate in candidates:
        mark = _bare(candidate.token)
        if mark in shares and candidate.logprob is not None and candidate.logprob <= 0.0:
            shares[mark] += math.exp(candidate.logprob)
    total = sum(shares.values())
    return [share / max(total, 1.0) for share in shares.values()]
