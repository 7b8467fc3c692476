// logger.js winston|pino PATH NAME: logs numbered lines until stdin ends, and prints how many. Line 3 has 1.1 MB.
'use strict';
const [library, path, name] = process.argv.slice(2);

const loggers = {
  winston(winston) {
    const file = new winston.transports.File({ filename: path });
    const logger = winston.createLogger({ format: winston.format.json(), transports: [file] });
    return { log: (fields) => logger.info('line', fields), end: () => logger.end() };
  },
  pino(pino) {
    const file = pino.destination(path);
    const logger = pino(file);
    return { log: (fields) => logger.info(fields, 'line'), end: () => file.end() };
  },
};

const logger = loggers[library](require(library));
let count = 0;
const timer = setInterval(() => {
  logger.log({ writer: name, number: count, text: count === 3 ? '\u20ac'.repeat(370000) : 'short' });
  count++;
}, 100);
process.stdin.resume().on('end', () => {
  clearInterval(timer);
  logger.end();
  console.log(count);
});
