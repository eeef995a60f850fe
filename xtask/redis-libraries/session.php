<?php
// Counts requests in one session. Without a working lock, concurrent processes lose counts.

declare(strict_types=1);

// phpredis reports a lock that it cannot acquire or release only as a notice or a warning.
set_error_handler(fn(int $level, string $message) => throw new ErrorException($message));

[, $url, $requests] = $argv;
$options = ['auth' => getenv('NORIKV_TOKEN')];
ini_set('session.save_handler', 'redis');
ini_set('session.save_path', str_replace('rediss:', 'tls:', $url) . '?' . http_build_query($options));
ini_set('redis.session.locking_enabled', '1');
if ($requests > 1) {
    // By default phpredis 5 gives up after 10 attempts, and continues without the lock.
    ini_set('redis.session.lock_retries', '-1');
}

for ($request = 0; $request < $requests; $request++) {
    session_id('shared');
    session_start();
    $count = $_SESSION['count'] = ($_SESSION['count'] ?? 0) + 1;
    session_write_close();
}
echo $count;
