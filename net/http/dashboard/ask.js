'use strict';
// Requests to the member that served the page. Records, and names, are other people's bytes: they enter the page as
// textContent, and in no other way.
const at = id => document.getElementById(id);
let token = '';

// Strings among the children become text nodes.
function element(tag, properties, ...children) {
  const made = Object.assign(document.createElement(tag), properties);
  made.append(...children);
  return made;
}

// Makes these elements the children. Those that stay are not touched, which keeps the focus and a selection.
function showInOrder(parent, children) {
  const wanted = new Set(children);
  for (const child of [...parent.children]) if (!wanted.has(child)) child.remove();
  children.forEach((made, i) => { if (parent.children[i] !== made) parent.insertBefore(made, parent.children[i] ?? null); });
}

// Sets the text of a live region only if it differs, because screen readers announce each change.
function announce(id, text) {
  if (at(id).textContent !== text) at(id).textContent = text;
}

// An error response from a member or a proxy.
class Refusal extends Error {
  constructor(status, code, text, refusal) {
    super(text);
    this.status = status;
    this.code = code;
    this.refusal = refusal;  // the cause's name
  }
}

async function refusal(answer) {
  const text = await answer.text();
  let told = {message: answer.headers.get('Content-Type') === 'text/plain' ? text.trim() : ''};
  try { told = JSON.parse(text).error ?? told; } catch { /* it is no JSON, or empty */ }
  const advice = answer.status === 401 ? 'enter a valid token above, or use a client certificate' : told.advice;
  const message = `${told.message || answer.statusText || 'the request was refused'} (${answer.status})`;
  return new Refusal(answer.status, told.code, [message, advice].filter(Boolean).map(sentence).join(' '),
    answer.headers.get('Clog-Refusal'));
}

async function ask(path, signal, {method = 'GET', accept = '*/*', json, text, headers: more} = {}) {
  const headers = {Accept: accept, ...more};
  if (token) headers.Authorization = 'Bearer ' + token;
  const body = text ?? JSON.stringify(json);
  if (body) headers['Content-Type'] = text ? 'text/plain' : 'application/json';
  const answer = await fetch(path, {method, headers, body, signal, cache: 'no-store', redirect: 'error'});
  if (!answer.ok) throw await refusal(answer);
  return answer;
}

// A deadline for a request, which also ends when the user leaves the page's log or topic.
const shortly = () => AbortSignal.any([life.signal, AbortSignal.timeout(15000)]);
const askJson = async (path, signal) => (await ask(path, signal)).json();
const reasonOf = error => error instanceof Refusal ? error.message : 'The member did not respond.';
const lacks = (right, things) => `You need the right '${right}' to see ${things}.`;

// Fetches the log's first and next offsets in a way that needs only the right to read records.
async function ends(signal) {
  const {headers} = await ask(logPath('/records'), signal, {method: 'HEAD'});
  return {first: Number(headers.get('Clog-First-Offset')), next: Number(headers.get('Clog-Next-Offset')),
    id: headers.get('Clog-Log-Id'), cluster: headers.get('Clog-Cluster')};
}

// Waits for `ms`, or until the page becomes visible or the network returns, when its figures may be stale.
function wait(ms, signal) {
  return new Promise(resolve => {
    const over = new AbortController();
    const end = () => { clearTimeout(timer); over.abort(); resolve(); };
    const timer = setTimeout(end, ms);
    signal.addEventListener('abort', end, {signal: over.signal});
    document.addEventListener('visibilitychange', end, {signal: over.signal});
    addEventListener('online', end, {signal: over.signal});
  });
}

// Calls update again and again while the page is visible. It gives the pause in ms; its errors go to failed.
async function poll(signal, update, failed) {
  while (!signal.aborted) {
    let pause = 1000;
    try {
      if (!document.hidden) pause = await update(AbortSignal.any([signal, AbortSignal.timeout(15000)]));
    } catch (error) {
      if (signal.aborted) return;
      failed(error);
      if ([401, 403].includes(error.status)) pause = REFUSED_MS;
    }
    if (!signal.aborted) await wait(pause, signal);
  }
}
