// The form that appends a record to the log that is shown.
let appending = false;

// UTF-8 in base64.
const base64Of = text => btoa(Array.from(new TextEncoder().encode(text), byte => String.fromCharCode(byte)).join(''));

// The record that the form describes. An empty field for the key means no key.
function typedRecord() {
  const [key, lines, value] = ['key', 'headers', 'value'].map(name => at('new-' + name).value);
  const headers = lines.split('\n').filter(Boolean).map(line => {
    const [name, ...rest] = line.split('=');
    if (!rest.length) throw new Refusal(400, 'EINVAL', 'Write each header as name=value.');
    return {name: name.toWellFormed(), value: base64Of(rest.join('='))};
  });
  // The line feed is a byte of the value, as with echo. A flag for it would raise the cluster's level.
  return {key: key ? base64Of(key) : null, headers, value: base64Of(value + (at('new-line').checked ? '\n' : ''))};
}

function tellAppend(good, ...parts) {
  at('appended').className = good ? 'soft' : 'bad';
  at('appended').replaceChildren(...parts);
}

async function appendRecord() {
  const name = logName, {signal} = life;
  appending = true;
  tellAppend(true, 'Appending…');
  try {
    const answer = await ask(logPath('/records'), AbortSignal.timeout(60000), {method: 'POST', json: [typedRecord()]});
    const {offset} = await answer.json();
    const link = Object.assign(document.createElement('a'), {href: address(name, offset), textContent: 'record ' + offset});
    if (!signal.aborted) tellAppend(true, 'Appended as ', link, '.');
  } catch (error) {
    const unknown = 'The member did not respond. The record may have been appended, so check before you try again.';
    if (!signal.aborted) tellAppend(false, error instanceof Refusal ? error.message : unknown);
  }
  appending = false;
}

at('append').addEventListener('submit', event => {
  event.preventDefault();
  if (!appending) appendRecord();
});
