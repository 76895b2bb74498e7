export interface AbortListener {
  aborted(reason: unknown): void;
}

// Each signal gets one listener of ours, however many calls share it. Node warns of a leak at eleven.
const listeners = new WeakMap<AbortSignal, Set<AbortListener>>();

function notify(this: AbortSignal): void {
  for (const listener of listeners.get(this) ?? []) {
    listener.aborted(this.reason);
  }
}

export function listen(signal: AbortSignal | undefined, listener: AbortListener): void {
  if (signal) {
    const known = listeners.get(signal);
    if (known) {
      known.add(listener);
    } else {
      listeners.set(signal, new Set([listener]));
      signal.addEventListener("abort", notify);
    }
  }
}

export function stopListening(signal: AbortSignal | undefined, listener: AbortListener): void {
  const known = signal && listeners.get(signal);
  if (signal && known?.delete(listener) && known.size === 0) {
    listeners.delete(signal);
    signal.removeEventListener("abort", notify);
  }
}
