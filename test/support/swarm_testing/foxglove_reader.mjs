// Reads an MCAP file with Foxglove's libraries, and prints its decoded messages as JSON.
// Usage: node foxglove_reader.mjs DIRECTORY_WITH_NODE_MODULES FILE

import { readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { join } from 'node:path';

const [directory, path] = process.argv.slice(2);
const require = createRequire(join(directory, 'index.js'));
const { McapIndexedReader, McapStreamReader } = require('@mcap/core');
const { parse } = require('@foxglove/rosmsg');
const { MessageReader } = require('@foxglove/rosmsg2-serialization');
const zstd = require('@foxglove/wasm-zstd');

await zstd.isLoaded;
const decompressHandlers = { zstd: (data, size) => zstd.decompress(data, Number(size)) };
const text = (data) => new TextDecoder('utf-8', { fatal: true }).decode(data);

function decoder(channel, schema) {
  const encodings = `${channel.messageEncoding} ${schema.encoding}`;
  if (encodings === 'json jsonschema') {
    JSON.parse(text(schema.data));
    return (data) => JSON.parse(text(data));
  }
  if (encodings === 'cdr ros2msg') {
    const reader = new MessageReader(parse(text(schema.data), { ros2: true }));
    return (data) => reader.readMessage(data);
  }
  throw new Error(`${channel.topic}: Foxglove does not decode ${encodings}`);
}

function decode(records) {
  const schemas = new Map();
  const channels = new Map();
  const messages = [];
  for (const record of records) {
    if (record.type === 'Schema') {
      schemas.set(record.id, record);
    } else if (record.type === 'Channel') {
      const read = decoder(record, schemas.get(record.schemaId));
      channels.set(record.id, { topic: record.topic, read });
    } else if (record.type === 'Message') {
      const { topic, read } = channels.get(record.channelId);
      messages.push([topic, record.logTime, read(record.data)]);
    }
  }
  return messages;
}

function readInOrder(data) {
  const reader = new McapStreamReader({ decompressHandlers, validateCrcs: true });
  reader.append(data);
  const records = [];
  for (let record; (record = reader.nextRecord()); ) records.push(record);
  if (!reader.done()) throw new Error('the file has no footer');
  return decode(records);
}

async function readByIndex(data) {
  const readable = {
    size: async () => BigInt(data.length),
    read: async (at, size) => data.subarray(Number(at), Number(at + size)),
  };
  let reader;
  try {
    reader = await McapIndexedReader.Initialize({ readable, decompressHandlers });
  } catch (error) {
    if (error.message.includes('not indexed')) return null;
    throw error;
  }
  if (!reader.chunkIndexes.length) return null;
  const records = [...reader.schemasById.values(), ...reader.channelsById.values()];
  for await (const message of reader.readMessages({ validateCrcs: true })) records.push(message);
  return decode(records);
}

// JSON has no typed arrays, and JavaScript writes neither 64-bit integers nor NaN as numbers.
function replacer(_key, value) {
  if (ArrayBuffer.isView(value)) return Array.from(value);
  if (typeof value === 'bigint') return { $integer: String(value) };
  if (typeof value === 'number' && !Number.isFinite(value)) return { $float: String(value) };
  return value;
}

const data = new Uint8Array(readFileSync(path));
const found = { in_order: readInOrder(data), by_index: await readByIndex(data) };
console.log(JSON.stringify(found, replacer));
