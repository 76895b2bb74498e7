<?php
// Holds the lock "report" while it handles each line of its input. Needs PHP 8.
// Usage: seq 3 | php lock.php URL...    (one URL for each node; a secret goes in TICKET_SECRET)
$nodes = array_slice($argv, 1);
$lease = (int) (getenv('LEASE') ?: 10);

// Tries the nodes in turn until one decides.
function call(string $path, array $params): array
{
    global $nodes;
    $context = stream_context_create(['http' => [
        'method' => 'POST',
        'header' => ['Content-Type: application/json', 'Authorization: Bearer ' . getenv('TICKET_SECRET')],
        'content' => json_encode(['key' => 'report'] + $params),
        'timeout' => ($params['wait'] ?? 0) + 3,
        'ignore_errors' => true,
    ]]);
    for ($attempt = 0; $attempt < 100; $attempt++) {
        $body = json_decode((string) @file_get_contents("$nodes[0]/$path", false, $context), true);
        if ($body && !in_array($body['error'] ?? '', ['busy', 'unavailable'])) {
            return $body;
        }
        $nodes[] = array_shift($nodes);
        usleep(300_000);
    }
    throw new RuntimeException($body['message'] ?? 'no node answers');
}

function renew(string $token, int $lease): void
{
    $renewal = call('renew', ['token' => $token, 'lease' => $lease]);
    if (!isset($renewal['lease_s'])) {
        throw new RuntimeException("lock lost: $renewal[message]");
    }
}

// The wait is longer than the lease, so a repeat outlasts a grant whose response was lost.
$grant = call('acquire', ['lease' => $lease, 'wait' => 3 * $lease]);
$token = $grant['token'] ?? throw new RuntimeException("not acquired: $grant[message]");
try {
    while (($line = fgets(STDIN)) !== false) {
        renew($token, $lease);
        echo rtrim($line), " under token $token\n"; // your work; each step must be well within the lease
    }
    renew($token, $lease); // fails if the lock did not outlast the last step
} finally {
    call('release', ['token' => $token]);
}
