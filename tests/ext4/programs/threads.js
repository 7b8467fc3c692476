// Node's pool of threads uses the folders `keys` and `other`, as the threads of threads.py do.
const fs = require("fs/promises"), timers = require("timers/promises");
const execute = require("util").promisify(require("child_process").execFile);

const TURNS = 5;
const together = (items, work) => Promise.all(items.map(work));

async function write() {
  const names = [..."abcd"], files = await together(names, name => fs.open(`keys/${name}`, "w"));
  await together(files, async file => { await file.write("one\n"); await execute("true"); });
  await fs.readFile("pause");
  await together(files, (file, i) => file.write(names[i]));
  await together(files, file => file.close());
  console.log(await together(names, name => fs.readFile(`other/${name}`, "utf8")));
}

async function add(path) {
  let file, tries = 0;
  while (!(file = await fs.open(`${path}.lock`, "wx").catch(error => { if (error.code != "EEXIST") throw error; })))
    await timers.setTimeout(5 * ++tries);
  const number = Number(await fs.readFile(path, "utf8"));
  if (number == 9) await fs.readFile("pause");
  await file.write(`${number + 1}\n`);
  await file.close();
  await fs.rename(`${path}.lock`, path);
}

function lockfile() {
  return together(["keys", "other", "keys", "other"], async folder => {
    for (let turn = 0; turn < TURNS; turn++) await add(`${folder}/n`);
  });
}

({write, lockfile})[process.argv[2]]();
