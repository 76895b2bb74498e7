// What is known to keep the deputy's thread from starting, or from doing its job.

import { readFileSync } from "node:fs";
import type { ConnectionOptions } from "node:tls";
import { MessageChannel } from "node:worker_threads";

/** The address space that a thread may take. Most of it is reserved by malloc, and never used. */
const ADDRESS_SPACE = 384 * 2 ** 20;

// An application's tests may replace the module with a file system in memory, which lacks the working directory.
const realpath = process.getBuiltinModule("node:fs").realpathSync.native;

/** Returns why a thread would fail after `new Worker` has returned. */
export function obstacleToThread(): string | undefined {
  if (isDirectoryGone()) {
    return "the working directory has been deleted";
  }
  return isAddressSpaceShort() ? "the limit on the address space (ulimit -v) leaves no room for a thread" : undefined;
}

/** `process.cwd` would answer from its cache. */
function isDirectoryGone(): boolean {
  try {
    realpath(".");
    return false;
  } catch (error) {
    return (error as NodeJS.ErrnoException).code === "ENOENT";
  }
}

/** V8 ends the whole process if it cannot reserve a thread's memory. */
function isAddressSpaceShort(): boolean {
  const figure = (file: string, pattern: RegExp): number => {
    try {
      return Number(pattern.exec(readFileSync(`/proc/self/${file}`, "latin1"))?.[1]);
    } catch {
      return NaN; // this is not Linux, or a sandbox hides the file
    }
  };
  const limit = figure("limits", /^Max address space +(\d+)/m);
  return limit > 0 && limit - 1024 * figure("status", /^VmSize:\s+(\d+)/m) < ADDRESS_SPACE;
}

/** Returns why another thread cannot get these settings. */
export function obstacleInTls(tls: ConnectionOptions): string | undefined {
  const [name] = Object.entries(tls).find(([, value]) => !canBeCopied(value)) ?? [];
  return name && `tls.${name} cannot be copied to another thread (use plain values, such as ca, cert, key and servername)`;
}

/** Unlike `structuredClone`, a channel exists in every sandbox of Jest. */
function canBeCopied(value: unknown): boolean {
  const { port1 } = new MessageChannel();
  try {
    port1.postMessage(value);
    return true;
  } catch {
    return false;
  } finally {
    port1.close();
  }
}
