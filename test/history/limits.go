package history

// maxFindings bounds how many findings one check tells: of a server that is
// wrong all the time the first few say enough.
const maxFindings = 20

// maxJoined is how many keys that sets have joined are searched together: the
// states to remember grow with the product of what each key can be in.
const maxJoined = 8
