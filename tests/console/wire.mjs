// @ts-check
// Encodes and sends the Kafka requests that no `tidemark` command sends.

import { once } from "node:events";
import { connect } from "node:net";

/**
 * A big-endian integer.
 * @param {number} bytes
 * @param {number} value
 */
export function int(bytes, value) {
  const buffer = Buffer.alloc(8);
  buffer.writeBigInt64BE(BigInt(value));
  return buffer.subarray(8 - bytes);
}

/**
 * Joins `parts`, after their length in `bytes` bytes.
 * @param {number} bytes
 * @param {Buffer[]} parts
 */
export function sized(bytes, ...parts) {
  const joined = Buffer.concat(parts);
  return Buffer.concat([int(bytes, joined.length), joined]);
}

/**
 * Sends one request, and waits for its response.
 * @param {string} address
 * @param {Buffer[]} parts The header and the body.
 */
export async function send(address, ...parts) {
  const [host, port] = address.split(":");
  const socket = connect(Number(port), host);
  socket.write(sized(4, ...parts));
  await once(socket, "data");
  socket.destroy();
}
