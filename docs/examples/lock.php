<?php
// Holds a lock while it handles each line of its input. Needs PHP 8.
// Usage: seq 3 | php lock.php URL...    (one URL for each node)
// The CA and the secret come from the folder TICKET_SECRETS_DIR. TICKET_SECRET gives just a secret.
//
// Unlike a client library, it renews only between steps, so each step must take less than half
// the lease. It cannot stop a step whose lock is lost, and its clock does not count a suspend.
// It reads the secret only once, and does not get around a slow or failing name lookup.
// After a signal or exit(), the key stays locked until the lease ends.
$nodes = array_slice($argv, 1);
define('KEY', getenv()['KEY'] ?? 'report');
define('LEASE', (float) (getenv()['LEASE'] ?? 10));
define('WAIT', (float) (getenv()['WAIT'] ?? 30));
const PATIENCE = 3; // seconds for a node to answer

[$folder, $secret, $tls] = [getenv('TICKET_SECRETS_DIR'), getenv('TICKET_SECRET'), []];
if ($folder) {
    $tls = ['cafile' => "$folder/ca.crt"];
    is_readable($tls['cafile']) || throw new RuntimeException("cannot read $tls[cafile]");
    if (!$secret) { // the first line that is no comment, without the spaces and quotes around it
        $lines = preg_replace('/^\x{FEFF}?\s*|\s+$/u', '', iterator_to_array(new SplFileObject("$folder/client-secret")));
        $secret = preg_replace('/^(["\'])(.+)\1$/', '$2', current(preg_grep('/^[^#]/', $lines)));
    }
    if (preg_grep('~^https://~', $nodes, PREG_GREP_INVERT)) { // the secret would travel in clear
        throw new RuntimeException('with TICKET_SECRETS_DIR, each URL must begin with https://');
    }
}

function now(): float
{
    return hrtime(true) / 1e9;
}

// Asks one node. If that does not decide, the next call goes to another.
function post(string $path, array $params): array
{
    global $nodes, $secret, $tls;
    [$sent, $warning] = [now(), null];
    // Only the first warning names the cause, such as a certificate that is not trusted.
    set_error_handler(function (int $level, string $message) use (&$warning) {
        $warning ??= $message;
    });
    $text = file_get_contents($nodes[0] . $path, false, stream_context_create(['ssl' => $tls, 'http' => [
        'method' => 'POST',
        'header' => ['Content-Type: application/json', "Authorization: Bearer $secret"],
        'content' => json_encode(['key' => KEY] + $params),
        'timeout' => ($params['wait'] ?? 0) + PATIENCE,
        'ignore_errors' => true,
    ]]));
    restore_error_handler();
    $answer = json_decode((string) $text, true);
    // In a waiting period, no other node would grant either.
    $tryAnother = in_array($answer['error'] ?? '', ['busy', 'unavailable']) && !isset($answer['waiting_period_s']);
    if (is_array($answer) && !$tryAnother) {
        return $answer + ['sent' => $sent, 'text' => trim($text), 'error' => null];
    }
    $nodes[] = array_shift($nodes);
    usleep(300_000);
    return ['error' => 'failed', 'text' => 'no answer: ' . ($text === false ? $warning : $text)];
}

function repeatUntil(float $limit, string $path, array $params): array
{
    $answer = post($path, $params);
    while ($answer['error'] === 'failed' && now() < $limit) {
        $answer = post($path, $params) + ['repeated' => true];
    }
    return $answer;
}

function release(string $token): array
{
    return repeatUntil(now() + PATIENCE, '/release', ['token' => $token]);
}

function acquire(): string
{
    [$waitEnds, $wait, $abandoned] = [now() + WAIT, 0, []]; // queue only at a node that has just answered
    while (true) {
        $id = bin2hex(random_bytes(16));
        $answer = post('/acquire', ['lease' => LEASE, 'wait' => $wait, 'call_id' => $id, 'abandoned' => $abandoned]);
        // A call whose answer was lost may have been granted, and would block the key for a lease.
        $leftovers = array_map('release', $answer['abandoned_tokens'] ?? []);
        if (isset($answer['token'])) {
            return $answer['token'];
        } elseif ($answer['error'] === 'failed' && now() < $waitEnds + PATIENCE) {
            [$wait, $abandoned] = [0, array_slice([$id, ...$abandoned], 0, 64)];
        } elseif (in_array($answer['error'], ['held', 'unavailable']) && (now() < $waitEnds || $leftovers)) {
            [$wait, $abandoned] = [round(max($waitEnds - now(), 0), 3), []];
        } else {
            throw new RuntimeException("not acquired: $answer[text]");
        }
    }
}

// Returns the new deadline. It counts from the sending, because the answer may have been delayed.
function renew(string $token, float $limit): float
{
    $answer = repeatUntil($limit, '/renew', ['token' => $token, 'lease' => LEASE]);
    $left = $answer['lease_s'] ?? throw new RuntimeException("lock lost: $answer[text]");
    return $answer['sent'] + $left;
}

function check(float $deadline): void
{
    if (now() >= $deadline) {
        throw new RuntimeException('lock lost: no answer to a renewal within the lease');
    }
}

$token = acquire();
try {
    $deadline = renew($token, now() + LEASE); // after a wait, only a renewal says when the lease ends
    while (($line = fgets(STDIN)) !== false) {
        check($deadline);
        if ($deadline - now() < LEASE * 2 / 3) {
            $deadline = renew($token, $deadline);
            check($deadline);
        }
        echo rtrim($line), " under token $token\n"; // your work
    }
    check($deadline);
} finally {
    $released = release($token); // if no node answers, the lease runs out
}
// A repeated release also gets this answer if its first try has worked.
if ($released['error'] === 'not_held' && !isset($released['repeated'])) {
    throw new RuntimeException("lock lost: $released[text]");
}
