// Shared by all actions that change something: the confirmation before, and the message afterwards.

// Resolves to whether the user agrees. Escape and the first button, which has the focus, say no.
function confirmed(title, text, verb) {
  const dialog = at('confirm');
  // The event 'close' comes late. That of the previous question must answer that one, and not this.
  dialog.onclose?.();
  at('confirm-title').textContent = title;
  at('confirm-text').textContent = text;
  at('confirm-yes').textContent = verb;
  dialog.returnValue = '';
  dialog.showModal();
  return new Promise(resolve => dialog.onclose = () => dialog.open || resolve(dialog.returnValue === 'yes'));
}

function report(id, good, text) {
  at(id).className = 'outcome ' + (good ? 'soft' : 'bad');
  announce(id, text);
}

// Asks for a change that is safe to repeat, and resolves to whether it was made. done turns the answer into a sentence,
// and failed begins that of a refusal; tell(good, sentence) shows them.
async function change({path, doing, done, failed, ...request}, tell) {
  tell(true, doing);
  try {
    tell(true, done(await (await ask(path, AbortSignal.timeout(600000), request)).json()));
    return true;
  } catch (error) {
    // Only a status below 500 proves that nothing was changed.
    tell(false, error.status < 500 ? `${failed} ${error.message}` : `${reasonOf(error)} The outcome is unknown: the change may still take effect.`);
    return false;
  }
}

for (const button of at('confirm').querySelectorAll('button'))
  button.addEventListener('click', () => at('confirm').close(button.value));
