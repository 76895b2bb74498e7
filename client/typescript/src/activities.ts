import type { Claim } from "./nesting.js";

/** An acquire or a held lock. */
export interface Activity extends Claim {
  /** A connection has broken or the wall clock has jumped, so a lock may be gone. */
  recheck(time: number): void;
  clientClosed(): void;
}

/** A held lock, or a lost one whose key is kept. */
export interface Grant extends Activity {
  readonly token: bigint;
  releasedByToken(): void;
}

/** Enters a client's grants among its activities, and finds them by their tokens. */
export class Grants {
  /** Made for the first search, so that a client which never releases by token saves its cost. */
  private byToken: Map<bigint, Grant> | undefined;

  constructor(private readonly activities: Set<Activity>) {}

  add(grant: Grant): void {
    this.activities.add(grant);
    this.byToken?.set(grant.token, grant);
  }

  /** Returns whether it was there. */
  delete(grant: Grant): boolean {
    if (this.byToken?.get(grant.token) === grant) {
      this.byToken.delete(grant.token);
    }
    return this.activities.delete(grant);
  }

  find(key: string, token: bigint): Grant | undefined {
    this.byToken ??= new Map([...this.activities].filter(isGrant).map((grant) => [grant.token, grant]));
    const grant = this.byToken.get(token);
    return grant?.terms.keys[0] === key ? grant : undefined;
  }
}

function isGrant(activity: Activity): activity is Grant {
  return activity.isGranted;
}
