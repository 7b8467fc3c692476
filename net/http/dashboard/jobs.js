// The open reader's jobs: tables that show their text, and the samples for the graph of their outcomes.
const JOB_TEXT = 80;  // characters of a job that a table shows; its offset links to all of it

async function findJobText(offset) {
  const answer = await ask(logPath('/records/' + offset), shortly(), {accept: 'application/json'});
  const text = [...excerpt((await answer.json()).value ?? '')];
  return text.slice(0, JOB_TEXT).join('') + (text.length > JOB_TEXT ? ' …' : '');
}

// A table of jobs, which begins with their offset and text. It fetches a text when its row is first shown.
class JobTable extends Table {
  loading = false;

  constructor({columns, ...rest}) {
    super({length: 10, order: 0, ...rest, columns: [
      {title: 'Offset', key: job => job.offset, text: job => job.name, link: job => address(logName, job.offset)},
      {title: 'Job', text: job => job.text ?? '',
        more: job => job.text === '' ? 'empty' : job.text === undefined && (job.trouble ?? 'loading…')},
      ...columns]});
  }

  // Keeps the texts of the jobs that stay, unless the log was replaced.
  show(jobs) {
    const log = compaction?.id, known = new Map(this.items.filter(job => job.log === log).map(job => [job.offset, job]));
    this.update(jobs.map(job => Object.assign(known.get(job.offset) ?? {}, job, {name: String(job.offset), log, asked: false})));
  }

  draw() {
    super.draw();
    this.load();
  }

  // One request at a time, because a browser has few connections. One that fails is repeated after the next poll.
  async load() {
    const job = this.shown.find(({text, asked}) => text === undefined && !asked);
    if (!job || this.loading) return;
    this.loading = true;
    try {
      job.text = await findJobText(job.offset);
    } catch (error) {
      job.trouble = reasonOf(error);
    }
    job.asked = true;
    this.loading = false;
    this.draw();
  }
}

// Only the leader counts outcomes, and it keeps no history. So the page samples them while the reader is open.
let outcomes = null;  // the last known {term, done, failed, time}; null: the reader has had none, so it has no graph
let jobSamples = [];  // {from, to, done, failed}: ms since 1970, and rates a second. null: not known

function showJobGraph() {
  at('jobs').hidden = !outcomes;
  at('syncs').hidden = Boolean(outcomes);
  const total = field => figure(Math.round(jobSamples.reduce((sum, one) => sum + one[field] * (one.to - one.from) / 1000, 0)));
  announce('jobs-total', `In this graph: ${total('done')} done, ${total('failed')} failed. It starts when you open the queue.`);
  drawAll(jobSamples.length < 2);
}

function keepOutcomes(now) {
  const before = outcomes, time = Date.now();
  if (now.term === undefined || time === before?.time) return;
  outcomes = {...now, time};
  if (before && time > before.time) {
    const continues = now.term === before.term && now.done >= before.done && now.failed >= before.failed &&
      time - before.time < SPAN_MS;
    const rate = field => continues ? 1000 * (now[field] - before[field]) / (time - before.time) : null;
    jobSamples = jobSamples.filter(({to}) => to > time - SPAN_MS && to <= before.time);
    jobSamples.push({from: before.time, to: time, done: rate('done'), failed: rate('failed')});
  }
  showJobGraph();
}

function forgetOutcomes() {
  [outcomes, jobSamples] = [null, []];
  showJobGraph();
}
