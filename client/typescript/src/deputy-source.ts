/** The code of deputy-thread.ts and of all that it imports. prepare.js fills it in. */
export declare const SOURCE: string;
