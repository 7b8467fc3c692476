// Appends batches with the package for Node, and prints the seconds that it took. packages.py runs it.
import {readFileSync} from 'node:fs';
import {Client} from '../client/node/index.js';

const [address, folder, count, size, seconds] = process.argv.slice(2);
const [ca, cert, key] = ['ca', 'cert', 'key'].map(name => readFileSync(`${folder}/${name}.pem`));
const client = new Client({urls: `https://${address}`, tls: {ca, cert, key}});
const records = Array(Number(count)).fill(Buffer.alloc(Number(size), 'x'));
const begin = performance.now();
while (performance.now() - begin < 1000 * Number(seconds)) await client.appendBatch('log', records);
console.log((performance.now() - begin) / 1000);
